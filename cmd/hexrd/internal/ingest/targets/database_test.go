package targets

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
)

func regionalCA(t testing.TB, n int) string {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: fmt.Sprintf("Amazon RDS us-east-%d Root CA RSA2048 G1", n)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func TestLargeBundle(t *testing.T) {
	own := regionalCA(t, 1)
	bundle := []byte(strings.Repeat(regionalCA(t, 10), 100) + own)
	if got, err := chooseCAs(bundle, "app.c1.us-east-1.rds.amazonaws.com"); err != nil || got != own {
		t.Errorf("%d bytes: %v", len(got), err)
	}
	if _, err := chooseCAs(bundle, "db.acme.test"); err == nil {
		t.Error("the whole bundle is accepted")
	}
}

func FuzzCAHasOnlyCertificates(f *testing.F) {
	f.Add("# comment\n" + regionalCA(f, 1) + "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n")
	f.Fuzz(func(t *testing.T, text string) {
		if got, _ := chooseCAs([]byte(text), "db.acme.test"); len(got) > maxCA || strings.Contains(got, "#") || strings.Contains(got, " KEY") {
			t.Errorf("kept %q", got)
		}
	})
}
