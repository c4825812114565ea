package certdir

import (
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Expires returns the CA's expiry, which no certificate outlasts.
func (ca *CA) Expires() time.Time { return ca.pair.Leaf.NotAfter }

// CAExpiry is CA.Expires for a directory whose CA's key is not at hand.
func CAExpiry(dir string) (time.Time, error) {
	file := filepath.Join(dir, BundleFile)
	bundle, err := textfile.Read(file)
	if err != nil {
		return time.Time{}, err
	}
	cert, err := certpem.Leaf(bundle)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s: %w", file, err)
	}
	return cert.NotAfter, nil
}

// defaultTTL lets the nodes and their services last as long as the CA, so that a cluster keeps serving when nobody looks after it.
// The other identities come and go, and one that is forgotten expires after a year.
func defaultTTL(c fsm.Caller) time.Duration {
	switch c.Class {
	case fsm.ClassNode, fsm.ClassBackup, fsm.ClassAuditor, fsm.ClassScraper, fsm.ClassWitness, fsm.ClassKeysync:
		return caTTL
	}
	return year
}

// ExpiringWithCA returns those of certs that the CA's expiry leaves within their warning period. Only a new CA extends them.
func (ca *CA) ExpiringWithCA(certs []Certificate) []Certificate {
	if time.Until(ca.Expires()) > issuetime.WarningPeriod {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(certs), func(c Certificate) bool { return c.ExpiresAt.Before(ca.Expires()) })
}

// cannotExtend reports whether c ends with this CA, and a renewal for ttl would too.
func (ca *CA) cannotExtend(c Certificate, ttl time.Duration) bool {
	endsWithCA := c.leaf.NotAfter.Equal(ca.Expires()) && c.leaf.CheckSignatureFrom(ca.pair.Leaf) == nil
	return endsWithCA && ttl >= time.Until(ca.Expires())
}

func lifetime(cert *x509.Certificate) time.Duration {
	return cert.NotAfter.Sub(cert.NotBefore) - backdate
}

// successorLifetime returns the lifetime that c gets from the next CA. That is its own, unless the issuer's expiry cut it below the
// default. For example, a node that joined in the CA's eighth year has only two years, and gets ten.
func (c Certificate) successorLifetime(issuer *x509.Certificate) time.Duration {
	life := lifetime(c.leaf)
	switch {
	case !c.leaf.NotAfter.Equal(issuer.NotAfter):
		return life
	case c.caller.Class == fsm.ClassAuditor && life <= year: // it may be a person's, who was meant to get a year
		return year
	}
	return max(life, defaultTTL(c.caller))
}
