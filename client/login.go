package client

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// loginPause is the shortest time between two logins. All calls that a revocation hits therefore share one.
	loginPause = time.Second
	// renewalCheck is how often the client checks whether a renewal is due, and retries one that failed.
	renewalCheck = 10 * time.Second
	// keySyncWait is how long Dial waits for `hexrd oidc sync` to bring an issuer's new key, which it does every minute.
	keySyncWait = 70 * time.Second
)

// login is the source of a client that exchanges OIDC tokens for SVIDs. Its private keys are only in memory.
type login struct {
	files    // the bundle
	exchange func(ctx context.Context, first string) (*x509svid.SVID, error)
	svid     atomic.Pointer[x509svid.SVID]
	last     *atomic.Pointer[lastLogin] // the exchanger's

	turn    chan struct{} // a lock that can be awaited with a context; it guards exchange and the fields below
	lastAt  time.Time
	lastErr error
}

func openLogin(ctx context.Context, cfg Config) (source, error) {
	td, err := clusterDomain(cfg)
	if err != nil {
		return nil, err
	}
	cfg.TrustDomain = td.Name()
	e := &exchanger{cfg: cfg}
	l := &login{files: newFiles(cfg), exchange: e.exchange, last: &e.last, turn: make(chan struct{}, 1)}
	for end := time.Now().Add(cfg.keySyncWait); ; {
		err := l.renew(ctx, "")
		if reasonOf(err) != reasonUnknownKey || time.Now().After(end) || !sleep.For(ctx, loginPause) {
			return l, err
		}
	}
}

func (l *login) GetX509SVID() (*x509svid.SVID, error) { return l.svid.Load(), nil }

// renew logs in, unless that was just tried. After a failure the previous SVID stays in use.
// first is the address of a node that is known to work, or empty.
func (l *login) renew(ctx context.Context, first string) error {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if time.Since(l.lastAt) < loginPause {
		return l.lastErr
	}
	svid, err := l.exchange(ctx, first)
	if err == nil {
		l.svid.Store(svid)
	} else {
		err = fmt.Errorf("log in: %w", err)
	}
	if ctx.Err() == nil { // one caller's deadline must not fail the others
		l.lastAt, l.lastErr = time.Now(), err
	}
	return err
}

// keepFresh renews the SVID halfway through its life, until ctx is done.
func (l *login) keepFresh(ctx context.Context) {
	for sleep.For(ctx, renewalCheck) {
		if leaf := l.svid.Load().Certificates[0]; time.Until(leaf.NotAfter) < leaf.NotAfter.Sub(leaf.NotBefore)/2 {
			_ = l.renew(ctx, "") // if the SVID does expire, the next call reports why
		}
	}
}

// logInAgain gets a new SVID if err says that the login was revoked or has expired. It returns err, which is retriable,
// or the reason why there is no new SVID.
func (c *Client) logInAgain(ctx context.Context, limit time.Duration, err error) error {
	if reasonOf(err) != reasonLoginEnded {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	switch src := c.source.(type) {
	case *login:
		return cmp.Or(src.renew(ctx, c.members.node().addr), err)
	case workloadSource: // a fetch makes `hexrd run` check its login, and it then pushes the new SVID
		_, _ = src.api.FetchX509SVID(ctx)
		sleep.For(ctx, loginPause)
	}
	return err
}

// exchanger makes the Login calls. It is not safe for concurrent use.
type exchanger struct {
	cfg  Config
	last atomic.Pointer[lastLogin]
}

// lastLogin is what a login tells beside its SVID.
type lastLogin struct {
	addr             string // that answered
	members, classes []string
}

func (e *exchanger) exchange(ctx context.Context, first string) (*x509svid.SVID, error) {
	token, err := idToken(ctx, e.cfg)
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return nil, err
	}
	resp, err := e.send(ctx, first, &hexrv1.LoginRequest{Token: token, Csr: csr, Class: e.cfg.Class})
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(resp.GetCertificate())
	if err != nil {
		return nil, err
	}
	id, err := x509svid.IDFromCert(cert)
	return &x509svid.SVID{ID: id, Certificates: []*x509.Certificate{cert}, PrivateKey: key}, err
}

// send uses a short-lived client without a certificate, so a login fails over like any other call.
func (e *exchanger) send(ctx context.Context, first string, req *hexrv1.LoginRequest) (*hexrv1.LoginResponse, error) {
	cfg := e.cfg
	cfg.firstAddr = first
	if first != "" && !slices.Contains(cfg.addrs(), first) { // it may have joined since the last login
		cfg.Addrs = append([]string{first}, cfg.addrs()...)
	}
	c, err := newClient(ctx, cfg, anonymous{newFiles(cfg)})
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	resp, err := c.auth().Login(ctx, req)
	if err == nil {
		e.cfg.MemberAddrs = resp.GetNodes() // in case the configured nodes are down at the next login
		e.last.Store(&lastLogin{c.members.node().addr, resp.GetNodes(), resp.GetClasses()})
	}
	return resp, err
}

// anonymous is a source with a bundle, whose SVID has no certificate.
type anonymous struct{ files }

func (anonymous) GetX509SVID() (*x509svid.SVID, error) { return &x509svid.SVID{}, nil }

// isAnonymous reports whether the client exists only to log in.
func (c *Client) isAnonymous() bool {
	_, is := c.source.(anonymous)
	return is
}

// clusterDomain returns the configured trust domain, or else the one that the bundle's CAs name.
func clusterDomain(cfg Config) (spiffeid.TrustDomain, error) {
	bundle, err := newFiles(cfg).GetX509BundleForTrustDomain(spiffeid.TrustDomain{})
	if err != nil {
		return spiffeid.TrustDomain{}, err
	}
	if name := cfg.trustDomain(); name != "" {
		return spiffeid.TrustDomainFromString(name)
	}
	var named []spiffeid.TrustDomain
	for _, ca := range bundle.X509Authorities() {
		if id, err := x509svid.IDFromCert(ca); err == nil {
			named = append(named, id.TrustDomain())
		}
	}
	if len(slices.Compact(named)) != 1 {
		return spiffeid.TrustDomain{}, fmt.Errorf("%s does not name exactly one trust domain: set %s to the cluster's", cfg.BundleFile, TrustDomainEnv)
	}
	return named[0], nil
}
