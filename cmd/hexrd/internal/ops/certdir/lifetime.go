package certdir

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/certpem"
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

// NewRequest is the package's NewRequest for this CA. A ttl of zero means DefaultTTL, but a node gets at least the lifetime of
// the directory's other nodes. Otherwise a late node would expire alone, in a cluster that nobody renews.
func (ca *CA) NewRequest(identity string, ttl time.Duration) (Request, error) {
	r, err := NewRequest(ca.TrustDomain, identity, cmp.Or(ttl, DefaultTTL))
	if err != nil || ttl != 0 || !r.isNode() {
		return r, err
	}
	for _, name := range holding(ca.dir, CertFile) {
		if other, err := read(filepath.Join(ca.dir, name)); err == nil && other.IsNode() {
			r.TTL = max(r.TTL, lifetime(other.leaf))
		}
	}
	return r, nil
}

func (r Request) isNode() bool { return r.caller.Class == fsm.ClassNode }

// cannotExtend reports whether c ends with this CA, and a renewal for ttl would too.
func (ca *CA) cannotExtend(c Certificate, ttl time.Duration) bool {
	endsWithCA := c.leaf.NotAfter.Equal(ca.Expires()) && c.leaf.CheckSignatureFrom(ca.pair.Leaf) == nil
	return endsWithCA && ttl >= time.Until(ca.Expires())
}

func lifetime(cert *x509.Certificate) time.Duration {
	return cert.NotAfter.Sub(cert.NotBefore) - backdate
}

// intendedLifetime undoes the effect of the issuer's expiry. For example, a node that joins in the CA's eighth year with --ttl 3650d
// gets only two years, and should get ten from the next CA.
func intendedLifetime(cert, issuer *x509.Certificate) time.Duration {
	switch life := lifetime(cert); {
	case !cert.NotAfter.Equal(issuer.NotAfter):
		return life
	case life > DefaultTTL:
		return caTTL
	}
	return DefaultTTL
}

// extendNodesAlike gives all nodes the longest lifetime among them, if that is over a year. The certificate of a node that got a
// new key in the CA's last year does not show that it was meant to last longer.
func extendNodesAlike(requests []Request) {
	var longest time.Duration
	for _, r := range requests {
		if r.isNode() {
			longest = max(longest, r.TTL)
		}
	}
	for i, r := range requests {
		if r.isNode() && longest > DefaultTTL {
			requests[i].TTL = longest
		}
	}
}
