package identity

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// fileSource serves an identity from files that something else renews. One
// goroutine polls them, ended and awaited by Close.
type fileSource struct {
	*current
	cfg   Config
	id    spiffeid.ID // of the SVID; set by the first load
	parts []*part

	cancel    context.CancelFunc
	wg        sync.WaitGroup
	closeOnce sync.Once
}

// part is a group of files that only make sense together. Parts are renewed
// independently: a broken bundle does not hold up the SVID.
type part struct {
	name    string
	paths   []string
	apply   func(contents [][]byte) error
	applied [sha256.Size]byte // digest of the content that is in use; zero: none yet
	failure string            // why the files are unusable; empty: they are not
}

func openFiles(ctx context.Context, cfg Config) (*fileSource, error) {
	s := &fileSource{current: &current{}, cfg: cfg}
	s.parts = []*part{
		{name: "svid", paths: []string{cfg.CertFile, cfg.KeyFile}, apply: s.applySVID},
		{name: "bundle", paths: []string{cfg.BundleFile}, apply: s.applyBundle},
	}
	if cfg.JWTBundleFile != "" {
		s.parts = append(s.parts, &part{name: "jwt_bundle", paths: []string{cfg.JWTBundleFile}, apply: s.applyJWTBundle})
	}
	if err := s.loadFirst(ctx); err != nil {
		return nil, err
	}
	run, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	s.wg.Go(func() { s.poll(run) })
	return s, nil
}

// loadFirst loads all parts, trying again until Timeout: what renews the files
// may start after us. Its last try is at the timeout, so a process never exits
// for files that have been renewed.
func (s *fileSource) loadFirst(ctx context.Context) error {
	deadline := time.Now().Add(s.cfg.Timeout)
	for first := true; ; first = false {
		err := s.loadAll()
		if err == nil {
			return nil
		}
		if first {
			s.cfg.Logger.Warn("waiting for usable identity files", "error", err)
		}
		left := time.Until(deadline)
		if left <= 0 {
			return fmt.Errorf("no identity within %s: %w", s.cfg.Timeout, err)
		}
		if !sleep.For(ctx, min(s.cfg.PollInterval, left)) {
			return fmt.Errorf("wait for identity files: %w", ctx.Err())
		}
	}
}

func (s *fileSource) loadAll() error {
	for _, p := range s.parts {
		if _, err := p.load(); err != nil {
			return err
		}
	}
	return nil
}

// poll reloads the files that have changed. If a part can't be loaded, its previous content stays in use, and the next poll tries
// again.
func (s *fileSource) poll(ctx context.Context) {
	for sleep.For(ctx, s.cfg.PollInterval) {
		for _, p := range slices.Backward(s.parts) { // a new SVID may need the new bundle
			s.refresh(p)
		}
	}
}

func (s *fileSource) refresh(p *part) {
	changed, err := p.load()
	if err != nil {
		if p.failure != err.Error() {
			s.cfg.Logger.Warn("renewed identity files are unusable; keeping the previous ones; check the process that renews them", "part", p.name, "error", err)
		}
		p.failure = err.Error()
		return
	}
	p.failure = ""
	if !changed {
		return
	}
	s.cfg.Logger.Info("identity files reloaded", "part", p.name)
	if errors.Is(CheckOwn(s), ErrOwnBundle) {
		s.cfg.Logger.Warn("the renewed bundle does not verify this node's certificate; renew the certificate, or restore its CA to the bundle")
	}
}

// Close implements Source.
func (s *fileSource) Close() error {
	s.closeOnce.Do(func() {
		s.cancel()
		s.wg.Wait()
		s.shut()
	})
	return nil
}

func (s *fileSource) applySVID(files [][]byte) error {
	svid, err := certpem.SVID(files[0], files[1])
	if err != nil {
		return err
	}
	switch {
	case !s.id.IsZero() && svid.ID != s.id:
		return errors.New("certificate file: the SVID's SPIFFE ID has changed")
	case time.Now().After(svid.Certificates[0].NotAfter):
		return fmt.Errorf("certificate file: %w", ErrExpired)
	}
	if !s.id.IsZero() { // the first SVID comes before the bundle, and the caller checks it
		if err := checkOwn(svid, s); err != nil {
			return fmt.Errorf("certificate file: %w", err)
		}
	}
	s.id = svid.ID
	s.update(func(c *current) { c.svid = svid })
	return nil
}

func (s *fileSource) applyBundle(files [][]byte) error {
	bundle, err := x509bundle.Parse(s.id.TrustDomain(), files[0])
	if err != nil || bundle.Empty() {
		return errors.New("bundle file: no usable PEM certificates")
	}
	s.update(func(c *current) { c.x509 = x509bundle.NewSet(bundle) })
	return nil
}

func (s *fileSource) applyJWTBundle(files [][]byte) error {
	bundle, err := jwtbundle.Parse(s.id.TrustDomain(), files[0])
	if err != nil || bundle.Empty() {
		return errors.New("JWT bundle file: not a JWKS whose keys have key ids")
	}
	s.update(func(c *current) { c.jwt = jwtbundle.NewSet(bundle) })
	return nil
}

// load reads the part, and applies it if it has changed.
func (p *part) load() (changed bool, err error) {
	contents := make([][]byte, len(p.paths))
	for i, path := range p.paths {
		if contents[i], err = textfile.ReadRegular(path); err != nil {
			return false, fmt.Errorf("identity file: %w", err)
		}
	}
	sum := sha256.Sum256(bytes.Join(contents, []byte{0}))
	if sum == p.applied {
		return false, nil
	}
	if err := p.apply(contents); err != nil {
		return false, err
	}
	p.applied = sum
	return true, nil
}
