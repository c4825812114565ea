package certdir

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/internal/textfile"
)

// Plan is what a new CA starts with.
type Plan struct {
	TrustDomain spiffeid.TrustDomain
	Requests    []Request

	oldCAs []byte // PEM; they follow the new CA in the bundle
}

// Replacement plans a CA in dir that reissues every certificate in old. It reads no private key, since the old CA's may be lost.
// With a ttl of zero, each certificate keeps its lifetime: see successorLifetime.
func Replacement(old, dir string, ttl time.Duration) (p Plan, err error) {
	text, err := textfile.Read(filepath.Join(old, BundleFile))
	if err != nil {
		return p, fmt.Errorf("%w: set --from to the directory of the old CA", err)
	}
	certs, err := List(old)
	if err != nil {
		return p, err
	}
	if len(certs) == 0 {
		return p, fmt.Errorf("%s contains no NAME/%s to reissue", old, CertFile)
	}
	if p.TrustDomain, err = spiffeid.TrustDomainFromString(certs[0].caller.TrustDomain); err != nil {
		return p, err
	}
	bundle, err := x509bundle.Parse(p.TrustDomain, text)
	if err != nil {
		return p, fmt.Errorf("%s: %w", filepath.Join(old, BundleFile), err)
	}
	inUse := x509bundle.New(p.TrustDomain) // the bundle may still list a CA that was retired
	authorities := bundle.X509Authorities()
	for _, c := range certs {
		at := slices.IndexFunc(authorities, func(ca *x509.Certificate) bool { return c.leaf.CheckSignatureFrom(ca) == nil })
		if at < 0 {
			return p, fmt.Errorf("the certificate in %s comes from another CA, so nothing was reissued", c.Dir)
		}
		inUse.AddX509Authority(authorities[at])
		r, err := c.request(p.TrustDomain, dir, cmp.Or(ttl, c.successorLifetime(authorities[at])))
		if err != nil {
			return p, err
		}
		p.Requests = append(p.Requests, r)
	}
	p.oldCAs, err = inUse.Marshal()
	return p, err
}

// request describes c's successor under dir.
func (c Certificate) request(td spiffeid.TrustDomain, dir string, ttl time.Duration) (Request, error) {
	r, err := NewRequest(td, c.ID, ttl)
	if err != nil {
		return r, err
	}
	r.Name, r.hosts, r.kept = filepath.Base(c.Dir), slices.Clone(c.leaf.DNSNames), map[string][]byte{}
	for _, ip := range c.leaf.IPAddresses {
		r.hosts = append(r.hosts, ip.String())
	}
	from, fromErr := filepath.Abs(c.Dir)
	to, toErr := filepath.Abs(filepath.Join(dir, r.Name))
	if err := errors.Join(fromErr, toErr); err != nil {
		return r, err
	}
	for _, name := range []string{configFile, tokenFile, RecordFile} {
		data, err := textfile.ReadRegular(filepath.Join(from, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return r, err
		}
		for _, moved := range []string{CertFile, KeyFile, BundleFile} { // a node that runs in place keeps its data where it is
			data = bytes.ReplaceAll(data, []byte(filepath.Join(from, moved)), []byte(filepath.Join(to, moved)))
		}
		r.kept[name] = data
	}
	return r, nil
}
