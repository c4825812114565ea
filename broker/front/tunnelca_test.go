package front

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestCAVouchesOnlyForBoundHosts(t *testing.T) {
	tunnels, err := NewTunnels(TunnelsConfig{Services: []string{"api.openai.com:443"}})
	if err != nil {
		t.Fatal(err)
	}
	if left := time.Until(tunnels.ca.cert.NotAfter); left < 5*365*24*time.Hour {
		t.Errorf("programs run for longer than %s, and trust no other CA", left)
	}
	config := tunnels.ca.config("api.other.com")
	forged, err := config.GetCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(forged.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(tunnels.ca.cert)
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "api.other.com"}); err == nil {
		t.Error("the CA vouches for a host that no secret is for")
	}
}
