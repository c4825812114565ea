package dev

import (
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/durable"
)

const (
	backdate = time.Minute // for clocks that differ a little
	caCert   = "ca.pem"
	caKey    = "ca-key.pem"
)

// CA is the authority of a dev cluster's trust domain. Its keys lie in a
// directory, 0600.
type CA struct {
	td   spiffeid.TrustDomain
	pair tls.Certificate
	jwt  *jwtKeys

	federated []*CA // jwt.mu guards it
}

// OpenCA loads the CA of a directory, or makes one there.
func OpenCA(dir string, td spiffeid.TrustDomain) (*CA, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open CA: %w", err)
	}
	if _, err := os.Stat(filepath.Join(dir, caCert)); errors.Is(err, os.ErrNotExist) {
		if err := createCA(dir, td); err != nil {
			return nil, fmt.Errorf("create CA: %w", err)
		}
	}
	ca := &CA{td: td}
	var err error
	if ca.pair, err = readPair(dir); err != nil {
		return nil, fmt.Errorf("open CA: %w", err)
	}
	if ca.jwt, err = openJWTKeys(dir); err != nil {
		return nil, fmt.Errorf("open CA: %w", err)
	}
	if len(ca.pair.Leaf.URIs) != 1 || ca.pair.Leaf.URIs[0].String() != td.IDString() {
		return nil, fmt.Errorf("the CA in %s belongs to another trust domain", dir)
	}
	// Releases up to 0.9.0 certified the CA for ten years. The oldest ones also counted from a clock that may have been ahead.
	if old := ca.pair.Leaf; old.NotAfter.Before(certpem.NoExpiry()) || old.NotBefore.After(time.Now()) {
		if ca.pair.Leaf, err = certifyCA(dir, td, ca.pair.PrivateKey.(crypto.Signer), old.SubjectKeyId); err != nil {
			return nil, fmt.Errorf("renew the CA: %w", err)
		}
		ca.pair.Certificate = [][]byte{ca.pair.Leaf.Raw}
	}
	return ca, nil
}

// createCA writes the certificate last: it tells that the keys are there.
func createCA(dir string, td spiffeid.TrustDomain) error {
	key, err := newKey(filepath.Join(dir, caKey))
	if err != nil {
		return err
	}
	if _, err := newKey(filepath.Join(dir, jwtKey)); err != nil {
		return err
	}
	_, err = certifyCA(dir, td, key, nil)
	return err
}

// certifyCA writes the certificate for the CA's key. It never expires, because hidden keys exist only in the dev cluster, and no
// operator looks after that. So a cluster that keeps running needs no renewal. A renewal passes the old keyID, by which OpenSSL
// finds the CA of earlier certificates.
func certifyCA(dir string, td spiffeid.TrustDomain, key crypto.Signer, keyID []byte) (*x509.Certificate, error) {
	tmpl := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"hexrd dev"}, CommonName: "hexrd dev CA"},
		NotBefore: certpem.LongAgo(), NotAfter: certpem.NoExpiry(), URIs: []*url.URL{td.ID().URL()}, SubjectKeyId: keyID,
		BasicConstraintsValid: true, IsCA: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err == nil {
		err = writePEM(filepath.Join(dir, caCert), "CERTIFICATE", der)
	}
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

func newKey(file string) (crypto.Signer, error) {
	key, encoded, err := certpem.NewKey()
	if err != nil {
		return nil, err
	}
	return key, durable.WriteFile(file, encoded)
}

func writePEM(file, kind string, der []byte) error {
	return durable.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func readPair(dir string) (tls.Certificate, error) {
	cert, certErr := bounded.ReadFile(filepath.Join(dir, caCert), bounded.StateFile)
	key, keyErr := bounded.ReadFile(filepath.Join(dir, caKey), bounded.StateFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func readKey(file string) (crypto.Signer, error) {
	data, err := bounded.ReadFile(file, bounded.StateFile)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(data)
	if block == nil || block.Type != "PRIVATE KEY" {
		return nil, fmt.Errorf("%s contains no PRIVATE KEY", file)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("%s contains no signing key", file)
	}
	return signer, nil
}

// Mint makes an SVID. With nodeSANs it also carries localhost and the loopback
// addresses, for clients that check host names.
func (ca *CA) Mint(id spiffeid.ID, ttl time.Duration, nodeSANs bool) (*x509svid.SVID, error) {
	if !id.MemberOf(ca.td) || id.Path() == "" {
		return nil, errors.New("the identity is not a workload of the CA's trust domain")
	}
	now := time.Now()
	tmpl := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"hexrd dev"}},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(ttl), URIs: []*url.URL{id.URL()},
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	if nodeSANs {
		tmpl.DNSNames = []string{"localhost"}
		tmpl.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}
	}
	pair, err := certpem.New(tmpl, &ca.pair)
	if err != nil {
		return nil, err
	}
	return &x509svid.SVID{ID: id, Certificates: []*x509.Certificate{pair.Leaf}, PrivateKey: pair.PrivateKey.(crypto.Signer)}, nil
}

// Issue makes all that a Workload API serves for an identity.
func (ca *CA) Issue(id spiffeid.ID, ttl time.Duration, nodeSANs bool) (Issued, error) {
	bundle, stale, err := ca.jwtBundle()
	if err != nil {
		return Issued{}, err
	}
	federated, err := ca.federatedBundles()
	if err != nil {
		return Issued{}, err
	}
	svid, err := ca.Mint(id, ttl, nodeSANs)
	return Issued{
		SVID: svid, X509: ca.X509Bundle(), JWT: bundle, Federated: federated, Stale: stale,
		Token: func(_ context.Context, audience []string) (string, error) { return ca.MintJWT(id, audience, ttl) },
	}, err
}

// Federate has Workload APIs give out the bundle of another trust domain's CA, too, as SPIRE's do
// where trust domains federate. Those that serve already follow at once.
func (ca *CA) Federate(other *CA) {
	ca.jwt.mu.Lock()
	defer ca.jwt.mu.Unlock()
	ca.federated = append(ca.federated, other)
	ca.jwt.changed.Fire()
}

func (ca *CA) federatedBundles() ([]*spiffebundle.Bundle, error) {
	ca.jwt.mu.Lock()
	others := slices.Clone(ca.federated)
	ca.jwt.mu.Unlock()
	var bundles []*spiffebundle.Bundle
	for _, other := range others {
		jwt, err := other.JWTBundle()
		if err != nil {
			return nil, err
		}
		bundle := spiffebundle.FromX509Bundle(other.X509Bundle())
		bundle.SetJWTAuthorities(jwt.JWTAuthorities())
		bundles = append(bundles, bundle)
	}
	return bundles, nil
}

// X509Bundle verifies the SVIDs.
func (ca *CA) X509Bundle() *x509bundle.Bundle {
	return x509bundle.FromX509Authorities(ca.td, []*x509.Certificate{ca.pair.Leaf})
}

// Pool is the bundle for crypto/tls.
func (ca *CA) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(ca.pair.Leaf)
	return pool
}

// WriteBundle writes the bundle as PEM.
func (ca *CA) WriteBundle(file string) error {
	return writePEM(file, "CERTIFICATE", ca.pair.Leaf.Raw)
}
