package dev

import (
	"bytes"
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

// TestAnEarlierReleasesCAIsRenewed covers a CA that has expired, and one that would expire while the cluster runs.
func TestAnEarlierReleasesCAIsRenewed(t *testing.T) {
	for _, yearsLeft := range []int{-1, 9} {
		dir := t.TempDir()
		ca := openCA(t, dir)
		old := ca.pair.Leaf
		old.NotAfter, old.SubjectKeyId = time.Now().AddDate(yearsLeft, 0, 0), []byte("an older Go's key ID")
		der, err := x509.CreateCertificate(rand.Reader, old, old, old.PublicKey, ca.pair.PrivateKey)
		if err == nil {
			err = writePEM(filepath.Join(dir, caCert), "CERTIFICATE", der)
		}
		if err != nil {
			t.Fatal(err)
		}
		svid, err := ca.Mint(spiffeid.RequireFromPath(testDomain, "/agent/a/b/c"), 50*365*24*time.Hour, false)
		if err != nil {
			t.Fatal(err)
		}
		chains, err := svid.Certificates[0].Verify(x509.VerifyOptions{Roots: openCA(t, dir).Pool(), CurrentTime: time.Now().AddDate(49, 0, 0)})
		if err != nil {
			t.Fatal(err)
		}
		if renewed := chains[0][1]; !bytes.Equal(renewed.SubjectKeyId, old.SubjectKeyId) || !renewed.Equal(openCA(t, dir).pair.Leaf) {
			t.Error("the CA got another key ID, or was renewed again")
		}
	}
}
