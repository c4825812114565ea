package trust

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
)

func TestShellOmitsWhatARunHasSet(t *testing.T) {
	for _, name := range Variables {
		t.Setenv(name, "/company.pem")
	}
	t.Setenv("SSL_CERT_FILE", "/state/"+RunPrefix+"SSL_CERT_FILE.pem")
	t.Setenv("SSL_CERT_DIR", "/etc/ssl/certs::/cas")
	if got := Shell(); got != "/cas:/company.pem" {
		t.Errorf("in a shell: %s", got)
	}
	t.Setenv(ShellEnv, "")
	if got := Shell(); got != "" {
		t.Errorf("in a run: %s", got)
	}
}

// A pool stands in for macOS's verifier, which accepts none of Apple's roots as a server's certificate.
func TestKeychainYieldsOnlyTrustedCAs(t *testing.T) {
	ca := func(name string) []byte {
		made, err := certpem.New(&x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return certpem.Encode(made.Leaf.Raw)
	}
	known, apple, company, roots := ca("known"), ca("apple"), ca("company"), x509.NewCertPool()
	roots.AppendCertsFromPEM(slices.Concat(known, company))
	got, err := trustedCAs(t.Context(), slices.Concat(known, apple), slices.Concat(known, ca("distrusted"), company), known, roots)
	if !bytes.Equal(got, slices.Concat(apple, company)) {
		t.Errorf("got %s: %v", got, err)
	}
}
