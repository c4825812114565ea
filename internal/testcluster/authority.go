package testcluster

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/dev"
)

// Domain is the trust domain of all test clusters, Partner another one.
var (
	Domain  = spiffeid.RequireTrustDomainFromString("hexr.cloud")
	Partner = spiffeid.RequireTrustDomainFromString("partner.example")
)

// Authority is a CA of a trust domain, which gives identities to nodes and callers. They are
// named by the path of their SPIFFE ID.
type Authority struct {
	*dev.CA
	Dir string // of the test

	t      testing.TB
	domain spiffeid.TrustDomain
}

// NewAuthority makes a CA of Domain with a directory of its own.
func NewAuthority(t testing.TB) *Authority {
	t.Helper()
	return NewAuthorityOf(t, Domain)
}

// NewAuthorityOf makes a CA of a trust domain.
func NewAuthorityOf(t testing.TB, domain spiffeid.TrustDomain) *Authority {
	t.Helper()
	dir := t.TempDir()
	ca, err := dev.OpenCA(filepath.Join(dir, "ca"), domain)
	if err != nil {
		t.Fatal(err)
	}
	return &Authority{CA: ca, Dir: dir, t: t, domain: domain}
}

// SVID mints one that lives so long.
func (a *Authority) SVID(path string, life time.Duration) *x509svid.SVID {
	a.t.Helper()
	svid, err := a.Mint(spiffeid.RequireFromPath(a.domain, path), life, isNode(path))
	if err != nil {
		a.t.Fatal(err)
	}
	return svid
}

func isNode(path string) bool { return strings.HasPrefix(path, "/hexr/node/") }

// Socket serves a Workload API that gives this identity, renewed when an SVID has lived for
// half of its life.
func (a *Authority) Socket(path string, life time.Duration) string {
	a.t.Helper()
	id := spiffeid.RequireFromPath(a.domain, path)
	s, err := dev.ServeWorkload(a.t.Context(), filepath.Join(shortDir(a.t), "s"), func(context.Context) (dev.Issued, error) {
		return a.Issue(id, life, isNode(path))
	})
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() { _ = s.Close() })
	return s.Address()
}

// shortDir is a directory for sockets, whose names may have a hundred characters.
func shortDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "hx")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// Files writes an SVID as PEM into a directory, and the CAs that its owner trusts: this
// one, and others. Files that are there are replaced.
func (a *Authority) Files(dir, path string, life time.Duration, others ...*Authority) identity.Config {
	a.t.Helper()
	a.WriteSVID(dir, path, life)
	c := identity.Config{
		CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem"), BundleFile: filepath.Join(dir, "bundle.pem"),
	}
	WriteBundle(a.t, c.BundleFile, append(others, a)...)
	return c
}

// WriteSVID writes cert.pem and key.pem into a directory, and says when the SVID ends.
func (a *Authority) WriteSVID(dir, path string, life time.Duration) time.Time {
	a.t.Helper()
	svid := a.SVID(path, life)
	certs, key, err := svid.Marshal()
	if err := errors.Join(err, Replace(filepath.Join(dir, "key.pem"), key), Replace(filepath.Join(dir, "cert.pem"), certs)); err != nil {
		a.t.Fatal(err)
	}
	return svid.Certificates[0].NotAfter
}

// WriteBundle makes these CAs a trust bundle in a file.
func WriteBundle(t testing.TB, file string, authorities ...*Authority) {
	t.Helper()
	bundle := x509bundle.New(Domain)
	for _, a := range authorities {
		for _, cert := range a.X509Bundle().X509Authorities() {
			bundle.AddX509Authority(cert)
		}
	}
	data, err := bundle.Marshal()
	if err := errors.Join(err, Replace(file, data)); err != nil {
		t.Fatal(err)
	}
}

// Replace changes a file in one step, as what is read meanwhile has to be.
func Replace(file string, data []byte) error {
	return errors.Join(os.WriteFile(file+".new", data, 0o600), os.Rename(file+".new", file))
}

// TLS is the configuration of a client with this identity; empty: with none.
func (a *Authority) TLS(path string, alpn ...string) *tls.Config {
	a.t.Helper()
	if path == "" {
		return a.TLSWith(nil, alpn...)
	}
	return a.TLSWith([]tls.Certificate{Certificate(a.SVID(path, time.Hour))}, alpn...)
}

// TLSWith is the configuration of a client that presents these certificates whatever it is
// asked for.
func (a *Authority) TLSWith(certs []tls.Certificate, alpn ...string) *tls.Config {
	cfg := &tls.Config{RootCAs: a.Pool(), MinVersion: tls.VersionTLS13, NextProtos: alpn}
	if len(certs) > 0 {
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certs[0], nil }
	}
	return cfg
}

// Certificate is an SVID as TLS takes it.
func Certificate(svid *x509svid.SVID) tls.Certificate {
	cert := tls.Certificate{PrivateKey: svid.PrivateKey}
	for _, c := range svid.Certificates {
		cert.Certificate = append(cert.Certificate, c.Raw)
	}
	return cert
}

// HTTP is a client with this identity, and a new connection for each request; empty: with
// none.
func (a *Authority) HTTP(path string) *http.Client {
	a.t.Helper()
	return HTTPWith(a.TLS(path))
}

// HTTPWith is a client with a configuration.
func HTTPWith(cfg *tls.Config) *http.Client {
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: cfg, DialTLSContext: DialTLS(cfg), DisableKeepAlives: true}}
}

// DialTLS dials from some address of the loopback network: a node lets each begin so many
// handshakes a second, and tests are faster than that.
func DialTLS(cfg *tls.Config) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		from := net.IPv4(127, 0, 0, 1)
		if runtime.GOOS == "linux" { // macOS has no other, so there a handshake may have to wait
			from = net.IPv4(127, byte(1+mathrand.IntN(254)), byte(mathrand.IntN(256)), byte(1+mathrand.IntN(254)))
		}
		d := &tls.Dialer{NetDialer: &net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}, Config: cfg}
		return d.DialContext(ctx, network, addr)
	}
}

// Sign makes a certificate for an agent, changed in a way in which the CA itself makes none.
func (a *Authority) Sign(change func(*x509.Certificate)) tls.Certificate {
	a.t.Helper()
	ca := a.Root()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(3), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, URIs: URIs("spiffe://hexr.cloud/agent/acme/bot/main"),
	}
	change(tmpl)
	der, err := x509.CreateCertificate(rand.Reader, tmpl, ca.Leaf, key.Public(), ca.PrivateKey)
	if err != nil {
		a.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// Root is the CA's own certificate and key.
func (a *Authority) Root() tls.Certificate {
	a.t.Helper()
	ca, err := tls.LoadX509KeyPair(filepath.Join(a.Dir, "ca", "ca.pem"), filepath.Join(a.Dir, "ca", "ca-key.pem"))
	if err != nil {
		a.t.Fatal(err)
	}
	return ca
}

// URIs are names in a certificate.
func URIs(ids ...string) (uris []*url.URL) {
	for _, id := range ids {
		u, err := url.Parse(id)
		if err != nil {
			panic(err)
		}
		uris = append(uris, u)
	}
	return uris
}
