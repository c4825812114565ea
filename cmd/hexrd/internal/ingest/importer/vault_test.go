package importer

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// TestStandby uses stand-ins for what a dev server lacks: redirects and namespaces. test/vault imports from a real Vault.
func TestStandby(t *testing.T) {
	active := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data := map[string]string{"/v1/sys/internal/ui/mounts/kv/a": `{"path": "kv/", "type": "kv"}`, "/v1/kv/a": `{"value": "v"}`}[r.URL.Path]
		if data == "" || r.Header.Get("X-Vault-Token") != "saved" || r.Header.Get("X-Vault-Namespace") != "team" {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = io.WriteString(w, `{"data": `+data+`}`)
	}))
	defer active.Close()
	standby := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, active.URL+strings.Replace(r.RequestURI, "guarded", "login", 1), http.StatusTemporaryRedirect)
	}))
	defer standby.Close()
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, ".vault-token"), []byte("saved\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"VAULT_ADDR", "VAULT_TOKEN", "BAO_TOKEN", "VAULT_CACERT", "BAO_CACERT"} {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", home)
	t.Setenv("BAO_ADDR", standby.URL+"/")
	t.Setenv("BAO_NAMESPACE", "team")
	for from, want := range map[string]string{"kv/a": `a="v" a/: the token may not`, "guarded/": "Vault answered 307"} {
		entries, err := ReadVault(t.Context(), from, func(int) {})
		if got := describe(entries, err, false); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", from, got, want)
		}
	}
}

func TestVaultTLSAndDroppedConnections(t *testing.T) {
	var requests atomic.Int64
	vault := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		switch requests.Add(1) {
		case 1:
			panic(http.ErrAbortHandler)
		case 2:
			w.Header().Set("Content-Length", "1000")
		}
		_, _ = io.WriteString(w, `{"data": {"path": "kv/", "type": "kv"}}`)
	}))
	vault.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	vault.StartTLS()
	defer vault.Close()
	dir, cert := t.TempDir(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: vault.Certificate().Raw})
	der, err := x509.MarshalPKCS8PrivateKey(vault.TLS.Certificates[0].PrivateKey)
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	if err := errors.Join(err, os.WriteFile(dir+"/cert", cert, 0o600), os.WriteFile(dir+"/key", key, 0o600), os.Symlink(dir, dir+"/link")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("VAULT_ADDR", vault.URL)
	t.Setenv("VAULT_TOKEN", "t")
	t.Setenv("VAULT_CACERT", "")
	t.Setenv("VAULT_CLIENT_CERT", dir+"/cert")
	for _, c := range []struct{ caPath, caBytes, key, want string }{
		{dir + "/link", "", dir + "/key", "a=object"},
		{"ignored", string(cert), dir + "/key", "a=object"},
		{t.TempDir(), "", dir + "/key", "VAULT_CAPATH: it has no PEM"},
		{dir, "", "", "VAULT_CLIENT_CERT and VAULT_CLIENT_KEY"},
		{dir, "", string(key), "VAULT_CLIENT_CERT and VAULT_CLIENT_KEY"},
	} {
		t.Setenv("VAULT_CAPATH", c.caPath)
		t.Setenv("VAULT_CACERT_BYTES", c.caBytes)
		t.Setenv("VAULT_CLIENT_KEY", c.key)
		entries, err := ReadVault(t.Context(), "kv/a", func(int) {})
		if got := describe(entries, err, false); !strings.HasPrefix(got, c.want) || strings.Contains(got, "BEGIN") {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
