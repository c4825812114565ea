package arena

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/internal/broadcast"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/durable"
)

// authority is the trust domain's set of CAs. The bundle holds all of them, and one signs. It is safe for concurrent
// use.
type authority struct {
	dir string
	td  spiffeid.TrustDomain

	mu      sync.Mutex
	made    int
	cas     []*dev.CA // of the bundle
	signer  *dev.CA
	silent  bool
	changed broadcast.Signal
}

func openAuthority(dir string, td spiffeid.TrustDomain) (*authority, error) {
	a := &authority{dir: dir, td: td}
	err := a.prepare()
	if err == nil {
		a.signer = a.cas[0]
	}
	return a, err
}

// prepare adds a new CA to the bundle.
func (a *authority) prepare() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.made++
	ca, err := dev.OpenCA(filepath.Join(a.dir, fmt.Sprintf("ca-%d", a.made)), a.td)
	if err != nil {
		return err
	}
	a.cas = append(a.cas, ca)
	return a.publish()
}

// activate lets the newest CA sign.
func (a *authority) activate() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.signer = a.cas[len(a.cas)-1]
	a.changed.Fire()
}

// retire takes all CAs but the one that signs out of the bundle.
func (a *authority) retire() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cas = []*dev.CA{a.signer}
	return a.publish()
}

// bundleFile is the bundle for callers who log in.
func (a *authority) bundleFile() string { return filepath.Join(a.dir, "bundle.pem") }

// publish gives a changed bundle to the Workload APIs and to bundleFile.
func (a *authority) publish() error {
	a.changed.Fire()
	text, err := a.bundle().Marshal()
	if err != nil {
		return err
	}
	return durable.WriteFile(a.bundleFile(), text)
}

func (a *authority) bundle() *x509bundle.Bundle {
	var certs []*x509.Certificate
	for _, ca := range a.cas {
		certs = append(certs, ca.X509Bundle().X509Authorities()...)
	}
	return x509bundle.FromX509Authorities(a.td, certs)
}

var errSilent = errors.New("the authority issues nothing now")

// silence stops or resumes the issuing of SVIDs.
func (a *authority) silence(silent bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.silent = silent
}

// issue returns the function with which a Workload API gets an SVID and the bundle.
func (a *authority) issue(id spiffeid.ID, ttl time.Duration) func(context.Context) (dev.Issued, error) {
	return func(context.Context) (dev.Issued, error) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.silent {
			return dev.Issued{}, errSilent
		}
		issued, err := a.signer.Issue(id, ttl, false)
		issued.X509, issued.Stale = a.bundle(), a.changed.Next()
		return issued, err
	}
}

// GetX509BundleForTrustDomain returns the current bundle.
func (a *authority) GetX509BundleForTrustDomain(spiffeid.TrustDomain) (*x509bundle.Bundle, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bundle(), nil
}

// PrepareCA adds a new CA to the trust bundle. It is the first of a rotation's three steps. After each step, all
// Workload APIs send their processes an update at once.
func (c *Cluster) PrepareCA() error { return c.authority.prepare() }

// ActivateCA lets the new CA sign all SVIDs from now on.
func (c *Cluster) ActivateCA() { c.authority.activate() }

// RetireCA takes the previous CA out of the bundle.
func (c *Cluster) RetireCA() { _ = c.authority.retire() } // a stale bundle file still verifies the nodes

// SilenceCA lets no SVID be issued or renewed until it is called with false.
func (c *Cluster) SilenceCA(silent bool) { c.authority.silence(silent) }

// SVIDTTL is how long SVIDs live.
func (c *Cluster) SVIDTTL() time.Duration { return c.cfg.SVIDTTL }
