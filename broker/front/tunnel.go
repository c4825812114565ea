package front

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/tap"
)

// Tunnels lets programs that know no base URL use the front as their HTTPS proxy.
type Tunnels struct {
	// Keyless are services (HOST:PORT) that clients may reach without the proxy's password, which some never send. It does not apply
	// to TunnelsConfig.Services, or to denied ones. Set it before the front serves.
	Keyless []string
	// SameUser lets this process's user open tunnels without the password, which Chromium drops from HTTPS_PROXY. The front never
	// decrypts such a tunnel or adds a key to it, and denied hosts stay denied. It works only on Linux, over loopback.
	SameUser bool
	// CAs, if set, replaces Upstream.CAs for verifying services. It is called at most once, when a request first needs it.
	CAs func() *x509.CertPool
	// ProxyFailed, if set, is told why the upstream proxy did not carry a request without a placeholder, possibly concurrently.
	// Clients show only the status of a failed CONNECT.
	ProxyFailed func(error)
	// Reaches, if set, reports whether a sandbox may reach a HOST:PORT without a placeholder. Calls may be concurrent.
	Reaches func(service string) bool
	// ServicesOf has the services (HOST:PORT) of each secret, by path. For a child process that got only some keys, the front
	// decrypts only the tunnels to their services. Set it before the front serves.
	ServicesOf map[string][]string

	mode     tunnelMode
	ca       *tunnelCA
	hosts    map[string]bool   // HOST:PORT whose requests the front reads
	dial     relay.DialFunc    // for traffic that needs no broker
	upstream outbound.Upstream // of dial
	direct   directTransports
	bridge   string    // the front's host name in containers; empty: it serves none
	lasting  bool      // Persist was called
	rules    urlRules  // the front's
	failures *failures // the front's

	observer *observer            // of modeObserve
	refused  func(service string) // of modeSandbox
}

// tunnelMode decides what happens to requests without a placeholder.
type tunnelMode int

const (
	modePass    tunnelMode = iota // they go to their hosts
	modeObserve                   // they go to their hosts, and the observer sees them
	modeDeny                      // they are refused
	modeSandbox                   // they are refused, unless Reaches allows their host
)

// TunnelsConfig says which requests the front reads, and what happens to those without a placeholder. By default they go to their
// hosts. Of Sandbox, Observer and DenyOthers, the first that is set decides.
type TunnelsConfig struct {
	// Services are the HOST:PORT whose requests the front reads.
	Services []string
	// Upstream says how requests without a placeholder are sent. Its limits on addresses apply only in a sandbox.
	Upstream outbound.Upstream
	// Sandbox is for a program that has no other network. Requests without a placeholder may go only where Tunnels.Reaches allows,
	// and a name there must resolve to an address that Upstream allows.
	Sandbox bool
	// Refused, if set, gets the unchecked HOST:PORT of each request that the sandbox refuses, possibly concurrently.
	Refused func(service string)
	// Observer, if set, sees the requests to every host that a broker with this Upstream could serve. The front must decrypt them
	// all, so its CA can sign for any name.
	Observer tap.Observer
	// DenyOthers refuses all requests without a placeholder.
	DenyOthers bool
}

// NewTunnels makes the tunnels of one front, with a new CA.
func NewTunnels(c TunnelsConfig) (_ *Tunnels, err error) {
	t := &Tunnels{hosts: map[string]bool{}, upstream: c.Upstream, dial: c.Upstream.Anywhere().Dial, refused: func(string) {}}
	if c.Refused != nil {
		t.refused = c.Refused
	}
	switch {
	case c.Sandbox:
		t.mode, t.dial = modeSandbox, c.Upstream.DialFromSandbox
	case c.Observer != nil:
		t.mode, t.observer = modeObserve, &observer{Observer: c.Observer, upstream: c.Upstream}
	case c.DenyOthers:
		t.mode = modeDeny
	}
	names := []string{"invalid"} // no host has it; with no name at all, the CA could sign for any
	for _, s := range c.Services {
		t.hosts[s] = true
		name, _, _ := strings.Cut(s, ":")
		names = append(names, name)
	}
	if t.mode == modeObserve {
		names = nil
	}
	t.ca, err = newTunnelCA(names, nil)
	return t, err
}

// Certificate of the CA that programs have to trust, as PEM. Without an observer, it can sign only for the services and 127.0.0.1.
// Its key never leaves this process, unless it came from Persist.
func (t *Tunnels) Certificate() []byte { return t.ca.pem }

var (
	errNoTunnels   = &client.Error{Code: codes.InvalidArgument, Reason: "METHOD", Message: "proxy mode is off: start the program with `hexrd run --proxy`"}
	errOtherHost   = &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_HOST", Message: "host not allowed: with `hexrd run --others deny`, this program can reach only the services its secrets are bound to. To allow all hosts, omit that flag"}
	errHostDiffers = &client.Error{Code: codes.InvalidArgument, Reason: "HOST", Message: "the request's Host header does not match the tunnel's host: remove the header"}
	errOtherOrigin = &client.Error{Code: codes.PermissionDenied, Reason: "WRONG_KEY", Message: "the request seems to come from another site's web page: if it is the program's own, remove its Origin and Sec-Fetch-Site headers"}
	errOtherDown   = wire.Unavailable("OTHER_HOST", "the host is unreachable")
)

// tunnel answers CONNECT HOST:PORT.
func (f *Front) tunnel(w http.ResponseWriter, r *http.Request) {
	t, to := f.cfg.Tunnels, strings.ToLower(r.RequestURI)
	r, hasKey := f.admit(r)
	if hasKey {
		f.challenges.answered(to)
	}
	switch {
	case t == nil:
		wire.WriteError(w, errNoTunnels)
	case !hasKey && t.servesUnread(r, to):
		t.serveUnread(w, r, to)
	case !hasKey && (t.hosts[to] || t.denies(to) || !slices.Contains(t.Keyless, to)):
		f.challenge(w, r, to)
	case t.mode == modeObserve:
		closed := t.observer.Connect(to)
		err := f.observeTunnel(r.Context(), w, to)
		if !hasKey {
			err = cmp.Or(err, errKeyless)
		}
		closed(err)
	case t.hosts[to] && t.mayUseKeyAt(r, to):
		f.intercept(w, r, to)
	case t.denies(to):
		t.refuse(w, r, to)
	default:
		t.pass(r.Context(), w, to)
	}
}

// intercept decrypts a tunnel, and serves its requests.
func (f *Front) intercept(w http.ResponseWriter, r *http.Request, to string) {
	ctx, raw := r.Context(), relay.Hijack(w, established)
	if raw == nil {
		return
	}
	conn := f.cfg.Tunnels.secure(raw, to)
	handshake, cancel := context.WithTimeout(ctx, relay.HeaderTimeout)
	defer cancel()
	if err := conn.HandshakeContext(handshake); err != nil {
		f.failures.noteHandshake(r, to, err)
		_ = raw.Close()
		return
	}
	if used := f.serveTunnel(ctx, conn, to); !used && ctx.Err() == nil && rejectsSilently(r) {
		f.failures.note(to, "TLS", rejectedCA(r))
	}
}

// secure answers the program's TLS as the host would.
func (t *Tunnels) secure(conn net.Conn, to string) *tls.Conn {
	name, _, _ := strings.Cut(to, ":")
	return tls.Server(conn, withHTTP2(t.ca.config(name)))
}

func proxyPassword(r *http.Request) string {
	credentials := http.Request{Header: http.Header{"Authorization": r.Header["Proxy-Authorization"]}}
	_, password, _ := credentials.BasicAuth()
	return password
}

const established = "200 Connection established"

// challengeHeader asks the front to answer 401 itself if a request has no credentials. `hexrd run` makes git send it. Git would
// otherwise try the service anonymously first, which fails in a network where only the broker can reach it.
const challengeHeader = "Hexr-Challenge"

// serveTunnel serves the requests of a tunnel to a service, and reports whether there was any.
func (f *Front) serveTunnel(ctx context.Context, conn *tls.Conn, to string) bool {
	var used atomic.Bool
	_ = relay.Serve(ctx, &relay.OneConn{Conn: conn, Closed: make(chan struct{})}, withGRPCStatus(func(w http.ResponseWriter, r *http.Request) {
		used.Store(true)
		f.serveDecrypted(w, r, to)
	}))
	return used.Load()
}

// serveDecrypted passes a request for a service to the broker if it names a secret, and otherwise to the service.
func (f *Front) serveDecrypted(w http.ResponseWriter, r *http.Request, to string) {
	host := strings.TrimSuffix(to, ":443")
	answer := func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(r.Context()) // the server keeps its own view of the body
		if err := moveKeyToHeader(r, host); err != nil {
			f.failures.refuse(r.Context(), w, to, err)
			return
		}
		challenge := r.Header.Get(challengeHeader) != "" && r.Header.Get("Authorization") == ""
		r.Header.Del(challengeHeader)
		switch hasPlaceholder := f.cfg.Tunnels.hosts[to] && len(wire.SecretsOf(r)) > 0; {
		case strings.TrimSuffix(strings.ToLower(r.Host), ":443") != host:
			f.failures.refuse(r.Context(), w, to, errHostDiffers)
		case hasPlaceholder && wire.FromOtherOrigin(r, "https://"+r.Host): // the browser gave the proxy's password, and placeholders can be guessed
			f.failures.refuse(r.Context(), w, to, errOtherOrigin)
		case hasPlaceholder || f.cfg.Tunnels.mode == modeDeny: // the broker explains what is missing
			f.forward(w, r, "/"+to+rawPath(r), viaProxy)
		case challenge:
			wire.WriteError(w, wire.ErrNoCredentials)
		case f.cfg.Tunnels.denies(to):
			f.cfg.Tunnels.refuse(w, r, to)
		default:
			f.sendDirect(w, r, to)
		}
	}
	f.cfg.Tunnels.observe(w, r, "/"+to+rawPath(r), answer)
}
