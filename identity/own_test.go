package identity

import (
	"crypto/x509"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestLifeEndsWithTheCA: OpenSSL signs certificates that outlive their CA. The warnings and the alert must come before the CA ends.
func TestLifeEndsWithTheCA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newTestCA(t)
		src := ca.source(ca.leaf([]string{"spiffe://hexr.cloud/hexr/node/n1"}, func(c *x509.Certificate) { c.NotAfter = c.NotAfter.AddDate(1, 0, 0) }))
		if _, end, err := Life(src); err != nil || !end.Equal(ca.cert.NotAfter) {
			t.Errorf("it ends at %v, and the CA at %v: %v", end, ca.cert.NotAfter, err)
		}
		time.Sleep(2 * time.Hour) // of synctest's clock
		if _, end, err := Life(src); err != nil || end.After(time.Now()) {
			t.Errorf("after the CA's end it ends at %v: %v", end, err)
		}
	})
}

func TestCheckOwnNamesTheMissingUsage(t *testing.T) {
	ca := newTestCA(t)
	svid := ca.leaf([]string{"spiffe://hexr.cloud/hexr/node/n1"}, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} })
	if err := CheckOwn(ca.source(svid)); err == nil || !strings.Contains(err.Error(), "lacks clientAuth") {
		t.Error(err)
	}
}
