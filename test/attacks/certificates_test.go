package attacks

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"slices"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestBloatedCertificates: a connection keeps its peer's certificates in memory, so a stranger gets none
// with a certificate that takes much of it.
func TestBloatedCertificates(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, cert := range map[string]*x509.Certificate{
		"ordinary":  {DNSNames: []string{"a"}},
		"long":      {DNSNames: slices.Repeat([]string{"a"}, 3000)},
		"many URIs": {URIs: slices.Repeat([]*url.URL{{}}, 1000)},
	} {
		der, err := x509.CreateCertificate(rand.Reader, cert, cert, public, key)
		if err != nil {
			t.Fatal(err)
		}
		stranger := testcluster.HTTPWith(&tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}})
		resp, err := stranger.Get("https://" + c.Addr() + "/v1/secrets/k")
		if err == nil {
			_ = resp.Body.Close()
		}
		if (err == nil) != (name == "ordinary") {
			t.Errorf("%s: the request ends with %v", name, err)
		}
	}
}
