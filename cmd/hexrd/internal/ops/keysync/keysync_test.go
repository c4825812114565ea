package keysync

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestFetchKeys: the keys are those that the discovery document names, and they come only over HTTPS.
func TestFetchKeys(t *testing.T) {
	mux := http.NewServeMux()
	server, plain := httptest.NewTLSServer(mux), httptest.NewServer(mux)
	defer server.Close()
	defer plain.Close()
	base, token := server.URL, filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("pod\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := Config{CAs: x509.NewCertPool(), TokenFiles: map[string]string{base + "/private": token}}
	cfg.CAs.AddCert(server.Certificate())
	serve := func(path, body string) {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			_, _ = fmt.Fprint(w, strings.ReplaceAll(body, "AUTH", r.Header.Get("Authorization")))
		})
	}
	serve("/eks/openid/v1/jwks", "the API server's keys")
	serve("/keys", "signing keys [AUTH]")
	serve("/huge", strings.Repeat("x", maxDocument+1))
	mux.Handle("/down", http.RedirectHandler(plain.URL+"/keys", http.StatusFound))
	for _, c := range []struct{ path, issuer, keys, want string }{
		{"/eks", "/eks", base + "/keys", "signing keys []"},
		{"/slash/", "/slash/", base + "/keys", "signing keys []"},
		{"/private", "/private", base + "/keys", "signing keys [Bearer pod]"},
		{"/moved", "/other", base + "/keys", "is for the issuer"},
		{"/plain", "/plain", plain.URL + "/keys", "not an https URL"},
		{"/redirect", "/redirect", base + "/down", "not to an https URL"},
		{"/large", "/large", base + "/huge", "larger than"},
		{"/gone", "/gone", base + "/nothing", "status 404"},
		{"/empty", "/empty", "", "no OIDC discovery document"},
	} {
		serve(strings.TrimSuffix(c.path, "/")+"/.well-known/openid-configuration", fmt.Sprintf(`{"issuer": %q, "jwks_uri": %q}`, base+c.issuer, c.keys))
		if keys, err := cfg.fetchKeys(t.Context(), base+c.path); !strings.Contains(fmt.Sprint(string(keys), err), c.want) {
			t.Errorf("%s: %q, %v; want %q", c.path, keys, err, c.want)
		}
	}
	if _, err := (Config{}).fetchKeys(t.Context(), base+"/eks"); err == nil {
		t.Error("an untrusted certificate was accepted")
	}
}
