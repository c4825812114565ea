package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync/atomic"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// source provides this process's SVID and trust bundles.
type source interface {
	x509svid.Source
	x509bundle.Source
	Close() error
}

func openSource(ctx context.Context, c Config) (source, error) {
	if c.CertFile != "" {
		f := newFiles(c)
		svid, err := f.GetX509SVID()
		if err == nil {
			_, err = f.GetX509BundleForTrustDomain(svid.ID.TrustDomain())
		}
		return f, err
	}
	if c.Socket == "" {
		return openLogin(ctx, c)
	}
	return openWorkload(ctx, c.IDPrefix, workloadapi.WithAddr(c.Socket))
}

// SVID returns the client's current X.509-SVID, with its private key, and the bundle of that SVID's trust domain.
func (c *Client) SVID() (*x509svid.SVID, *x509bundle.Bundle, error) {
	svid, err := c.source.GetX509SVID()
	if err != nil {
		return nil, nil, err
	}
	bundle, err := c.source.GetX509BundleForTrustDomain(svid.ID.TrustDomain())
	return svid, bundle, err
}

// files reads SVID and bundle anew for each connection, so that it uses renewed ones.
type files struct {
	c    Config
	last *atomic.Pointer[parsedSVID]
}

func newFiles(c Config) files { return files{c, new(atomic.Pointer[parsedSVID])} }

// parsedSVID saves parsing unchanged files, which would take most of a client's time while it cannot connect.
type parsedSVID struct {
	cert, key []byte
	svid      *x509svid.SVID
}

func (f files) GetX509SVID() (*x509svid.SVID, error) {
	cert, certErr := readPEM(f.c.CertFile)
	key, keyErr := readPEM(f.c.KeyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return nil, fmt.Errorf("load SVID: %w", err)
	}
	if last := f.last.Load(); last != nil && bytes.Equal(cert, last.cert) && bytes.Equal(key, last.key) {
		return last.svid, nil
	}
	svid, err := certpem.SVID(cert, key)
	if err != nil {
		return nil, fmt.Errorf("load SVID from %s and %s: %w", f.c.CertFile, f.c.KeyFile, err)
	}
	f.last.Store(&parsedSVID{cert, key, svid})
	return svid, nil
}

func (f files) GetX509BundleForTrustDomain(td spiffeid.TrustDomain) (*x509bundle.Bundle, error) {
	text, err := readPEM(f.c.BundleFile)
	if err != nil {
		return nil, fmt.Errorf("load bundle: %w", err)
	}
	b, err := x509bundle.Parse(td, text)
	if err != nil {
		return nil, fmt.Errorf("load bundle from %s: not PEM certificates", f.c.BundleFile)
	}
	return b, nil
}

func readPEM(file string) ([]byte, error) {
	if strings.Contains(file, "-----BEGIN") { // the file system's error would print the key
		return nil, errors.New("got PEM text instead of the name of a file")
	}
	return textfile.Read(file)
}

func (files) Close() error { return nil }

var errNotNode = errors.New("the server is not a hexrd node in the expected trust domain: if the cluster is in another one, set HEXR_TRUST_DOMAIN to it")

// tlsConfig accepts nodes of one trust domain, verified with that domain's authorities alone:
// the one that is given, or with none the one of the client's own SVID.
func tlsConfig(src source, trustDomain string) (*tls.Config, error) {
	svid, err := src.GetX509SVID()
	if err != nil {
		return nil, err
	}
	td := svid.ID.TrustDomain()
	if trustDomain != "" {
		if td, err = spiffeid.TrustDomainFromString(trustDomain); err != nil {
			return nil, err
		}
	}
	authorize := tlsconfig.AdaptMatcher(func(id spiffeid.ID) error {
		if !id.MemberOf(td) || path.Dir(id.Path()) != "/hexr/node" {
			return errNotNode
		}
		return nil
	})
	cfg := tlsconfig.MTLSClientConfig(src, src, authorize)
	if _, ok := src.(anonymous); ok {
		cfg.GetClientCertificate = nil
	}
	cfg.MinVersion = tls.VersionTLS13
	return cfg, nil
}
