package importer

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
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
