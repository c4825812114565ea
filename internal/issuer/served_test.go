package issuer

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestCheckServed: a new key counts as published once the issuer's URL serves exactly it.
func TestCheckServed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	web := httptest.NewTLSServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(web.Close)
	key := func(id, n string) *hexrv1.Key {
		return &hexrv1.Key{Id: id, Jwk: `{"kty":"RSA","use":"sig","alg":"RS256","kid":"` + id + `","n":"` + n + `","e":"AQAB"}`}
	}
	old, next := key("1", "one"), key("2", "two")
	d := Documents{URL: web.URL, Keys: []*hexrv1.Key{old, next}}
	check := func(what, want string) {
		t.Helper()
		err := d.CheckServed(t.Context(), web.Client(), next)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}
	write := func(d Documents) {
		t.Helper()
		if err := d.Write(dir); err != nil {
			t.Fatal(err)
		}
	}
	check("nothing is there", "404 Not Found")
	write(Documents{URL: "https://other.example", Keys: d.Keys})
	check("another issuer's files", "names a different issuer")
	write(Documents{URL: web.URL, Keys: []*hexrv1.Key{old}})
	check("the old key alone", "signing key 2 is not at")
	write(Documents{URL: web.URL, Keys: []*hexrv1.Key{old, key("2", "another")}})
	check("another key of that ID", "signing key 2 is not at")
	write(d)
	check("both keys", "")
	if err := os.WriteFile(filepath.Join(dir, keysPath), []byte("<html>"), 0o600); err != nil {
		t.Fatal(err)
	}
	check("a page for people", "not a JSON document")
	web.Close()
	check("nobody answers", "fetch the issuer URL")
}
