package certdir

import (
	"bytes"
	"cmp"
	"crypto/x509"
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

// Renew replaces the named certificates, or all if there are no names.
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
		if files[CertFile], err = ca.sign(&subject, cmp.Or(r.TTL, lifetime(c.leaf))); err != nil {
			return nil, err
		}
		if certs[i], err = write(c.Dir, files); err != nil {
			return nil, err
		}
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

func lifetime(cert *x509.Certificate) time.Duration {
	return cert.NotAfter.Sub(cert.NotBefore) - backdate
}
