package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// expire has the CA in this directory sign certificates again, with an expiry in the past.
func expire(t *testing.T, files ...string) {
	t.Helper()
	ca, err := tls.LoadX509KeyPair("ca.pem", "ca.key")
	if err != nil {
		t.Fatal(err)
	}
	expiry := time.Now().Add(-time.Minute)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		block, _ := pem.Decode(text)
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		cert.NotBefore, cert.NotAfter = expiry.Add(-time.Hour), expiry
		der, err := x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, certpem.Encode(der), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnExpiredCAIsReplaced(t *testing.T) {
	testpace.Costly(t)
	hexrd := agentHosts(t)
	hexrd(0, "install one --ssh a")
	expire(t, "ca.pem", "one/ca.pem", "one/cert.pem", "hosts/a/one/ca.pem", "hosts/a/one/cert.pem")

	hexrd(0, "cert init a.example --dir unrelated")
	hexrd(0, "cert issue acme/one --name one --dir unrelated")
	if out := hexrd(2, "install unrelated/one --ssh a"); !strings.Contains(out, "another CA") {
		t.Error(out)
	}

	if out := hexrd(0, "cert init --from . --dir new"); !strings.Contains(out, "skip step 1") {
		t.Error(out)
	}
	hexrd(0, "cert renew --dir new")
	hexrd(0, "cert renew --dir new --drop-old-ca")
	here, there := certFiles(t, "new/one"), certFiles(t, "hosts/a/one")
	if there["cert.pem"] != here["cert.pem"] || there["ca.pem"] != here["ca.pem"] {
		t.Error("the host lacks the new files")
	}
}

// TestARefusedRenewalNamesACommandThatHasReplace: `hexrd cert renew` has no such flag.
func TestARefusedRenewalNamesACommandThatHasReplace(t *testing.T) {
	testpace.Costly(t)
	hexrd := agentHosts(t)
	hexrd(0, "install one --ssh a")
	hexrd(0, "cert init --from . --dir new")
	refusal := hexrd(1, "cert renew --dir new")
	advice := regexp.MustCompile("`hexrd (install [^`]*--replace)`").FindStringSubmatch(refusal)
	if advice == nil {
		t.Fatal(refusal)
	}
	hexrd(0, strings.NewReplacer("DIR", "new/one", "[--ssh HOST]", "--ssh a").Replace(advice[1]))
}
