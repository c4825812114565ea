package certdir

import (
	"bytes"
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/durable"
)

// Renewal says what changes besides the dates.
type Renewal struct {
	TTL        time.Duration // zero: each certificate keeps its lifetime
	NewKey     bool          // otherwise no secret has to be copied again
	DropOldCAs bool          // from the bundle
	Advertise  string        // a node's new HOST[:PORT]
}

// Renew replaces the named certificates, or all if there are no names. It keeps a certificate that the CA's expiry leaves no time
// to extend, unless its key or its names change. A copy with a later start would have a shorter lifetime, and warnings start only in
// the last quarter of that.
func (ca *CA) Renew(names []string, r Renewal) ([]Certificate, error) {
	certs, err := List(ca.dir, names...)
	if err != nil {
		return nil, err
	}
	moved, err := planMove(certs, r.Advertise)
	if err != nil {
		return nil, err
	}
	if r.NewKey {
		certs = ca.withCopies(certs)
	}
	for _, c := range certs {
		if !ca.trusts(c.leaf) {
			return nil, fmt.Errorf("the certificate in %s comes from another CA, so nothing was renewed", c.Dir)
		}
	}
	bundle := ca.bundle
	if r.DropOldCAs {
		bundle = certpem.Encode(ca.pair.Leaf.Raw)
	}
	for i, c := range certs {
		files, subject := map[string][]byte{BundleFile: bundle}, *c.leaf
		moved.rename(&subject)
		if r.NewKey {
			key, keyPEM, err := certpem.NewKey()
			if err != nil {
				return nil, err
			}
			subject.PublicKey, files[KeyFile] = key.Public(), keyPEM
		}
		ttl := cmp.Or(r.TTL, lifetime(c.leaf))
		notExtended, changes := ca.cannotExtend(c, ttl), r.NewKey || r.Advertise != ""
		if changes || !notExtended {
			if files[CertFile], err = ca.sign(&subject, ttl); err != nil {
				return nil, err
			}
		}
		if certs[i], err = write(c.Dir, files); err != nil {
			return nil, err
		}
		certs[i].NotExtended = notExtended
	}
	if err := moved.record(); err != nil {
		return nil, err
	}
	if r.DropOldCAs { // last, so that an interrupted renewal can be repeated
		ca.bundle, err = bundle, durable.WriteFile(filepath.Join(ca.dir, BundleFile), bundle)
	}
	return certs, err
}

// withCopies adds the other directories that certify one of these keys. Renewing those later would sign a lost key again.
func (ca *CA) withCopies(certs []Certificate) []Certificate {
	for _, name := range holding(ca.dir, CertFile) {
		other, err := read(filepath.Join(ca.dir, name))
		sameDir := func(c Certificate) bool { return c.Dir == other.Dir }
		sameKey := func(c Certificate) bool {
			return bytes.Equal(c.leaf.RawSubjectPublicKeyInfo, other.leaf.RawSubjectPublicKeyInfo)
		}
		if err == nil && slices.ContainsFunc(certs, sameKey) && !slices.ContainsFunc(certs, sameDir) {
			certs = append(certs, other)
		}
	}
	return certs
}
