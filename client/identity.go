package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
)

// source provides this process's SVID and trust bundles.
type source interface {
	x509svid.Source
	x509bundle.Source
	Close() error
}

func openSource(ctx context.Context, c Config) (source, error) {
	if c.CertFile != "" {
		f := files{c}
		svid, err := f.GetX509SVID()
		if err == nil {
			_, err = f.GetX509BundleForTrustDomain(svid.ID.TrustDomain())
		}
		return f, err
	}
	return openWorkload(ctx, c.IDPrefix, workloadapi.WithAddr(c.Socket))
}

// files reads SVID and bundle anew for each connection, so that it uses renewed ones.
type files struct{ c Config }

func (f files) GetX509SVID() (*x509svid.SVID, error) {
	svid, err := x509svid.Load(f.c.CertFile, f.c.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("load SVID from %s and %s: %w", f.c.CertFile, f.c.KeyFile,
			whyNotLoaded(err, "the key does not match the certificate or is not PKCS#8, or the certificate is not an X.509-SVID (one spiffe:// URI, CA:FALSE, key usage digitalSignature)"))
	}
	return svid, nil
}

func (f files) GetX509BundleForTrustDomain(td spiffeid.TrustDomain) (*x509bundle.Bundle, error) {
	b, err := x509bundle.Load(td, f.c.BundleFile)
	if err != nil {
		return nil, fmt.Errorf("load bundle from %s: %w", f.c.BundleFile, whyNotLoaded(err, "not PEM certificates"))
	}
	return b, nil
}

// whyNotLoaded is the file system's error, or else what the content should be. A parser's error may quote the file.
func whyNotLoaded(err error, content string) error {
	if unread := (*fs.PathError)(nil); errors.As(err, &unread) {
		return unread
	}
	return errors.New(content)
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
	cfg.MinVersion = tls.VersionTLS13
	return cfg, nil
}
