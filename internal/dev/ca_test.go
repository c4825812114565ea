package dev

import (
	"crypto/rand"
	"crypto/x509"
	"path/filepath"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
)

func TestCAOutlastsAClockThatWasAhead(t *testing.T) {
	dir := t.TempDir()
	ca := openCA(t, dir)
	svid, err := ca.Mint(spiffeid.RequireFromPath(testDomain, "/agent/a/b/c"), time.Hour, false)
	if err != nil {
		t.Fatal(err)
	}
	cert := ca.pair.Leaf
	if cert.NotBefore.After(time.Now().AddDate(-1, 0, 0)) {
		t.Error("a new CA is valid only from", cert.NotBefore)
	}
	cert.NotBefore = time.Now().AddDate(1, 0, 0) // as 0.4.0 wrote it
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, cert.PublicKey, ca.pair.PrivateKey)
	if err == nil {
		err = writePEM(filepath.Join(dir, caCert), "CERTIFICATE", der)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := svid.Certificates[0].Verify(x509.VerifyOptions{Roots: openCA(t, dir).Pool()}); err != nil {
		t.Error(err)
	}
}
