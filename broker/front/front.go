// Package front is the agent's side of a broker. It runs as the agent's user, takes programs' requests on a loopback address, and
// sends them to the broker with the agent's token. It never sees a key, and does not import the package that does.
package front

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/failurelog"
	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/internal/replay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// Config of a Front.
type Config struct {
	// Dial connects to the broker. If it fails, the front holds the request and retries for up to 15 s.
	Dial func(context.Context) (net.Conn, error)
	// Broker is its SPIFFE ID; empty: it says so itself, and must have a broker's or a login's form.
	Broker string
	// Remote, if set, replaces Dial and Broker.
	Remote *Remote
	// Token fetches a JWT-SVID of the agent for an audience.
	Token func(ctx context.Context, audience string) (string, error)
	// Key is the first segment of all URLs, and the password of the proxy. It keeps out other programs that can reach the front's
	// address. Leave it empty only if no others can.
	Key string
	// BaseURLs have keys that may replace Key in the URLs of one service. They open neither the proxy nor Postgres.
	BaseURLs []BaseURL
	// Tunnels makes the front an HTTPS proxy; nil: it is none.
	Tunnels *Tunnels
	// URLRules has an entry for each of the program's keys, by path. If it is nil, the front accepts placeholders anywhere in URLs.
	URLRules map[string]URLRule
	// Allow refuses a request for the secret at path by returning a *client.Error. If it is nil, only the cluster decides.
	Allow func(path string) error
	// Scope returns the full scope in which the cluster must look for the secret at path. If it is nil or returns "", the cluster
	// searches all of the agent's scopes.
	Scope func(path string) string
	// Roles are the program's other identities, by tag. A request whose placeholder ends in ~~TAG uses that entry's Dial, Broker,
	// Remote, Token, Allow and Scope.
	Roles map[string]Config
	// Postgres, if set, is a loopback listener for PostgreSQL clients. Their password is Key, a dot and a placeholder. Serve closes it.
	Postgres net.Listener
	// PostgresTLS, if set, is offered to those clients that ask for TLS.
	PostgresTLS *tls.Config
	// Unreplaced, if set, is called when a host has received a placeholder in a request's path, or as a value in the first 64 KiB of
	// its body. The secret at path need not exist. Calls may be concurrent.
	Unreplaced func(path, host string)
	// Stray, if set, returns the line for Failed when a hook reports that a HOST[:PORT] got the placeholder of a key in URLRules.
	// Calls may be concurrent.
	Stray func(path, service string) (line string)
	// Failed, if set, gets a printable line for each distinct failure of an HTTP request, since libraries swallow such errors. A line
	// has the host and a remedy, and nothing else from the request. Their number is bounded, and calls may be concurrent.
	// It also gets one for each bound host that receives a credential other than a placeholder, or a WebSocket without any.
	// An outage's line repeats after a minute.
	Failed func(line string)
	// Refusals, if set, counts the front's refusals for a broker in this process.
	Refusals *failurelog.Log
}

// Front takes an agent's requests on a loopback address and sends them to the broker, with the agent's
// token. It never sees a value.
type Front struct {
	cfg     Config
	id      string // random
	broker  *http.Transport
	remote  *remoteDialer // nil for a broker on this machine
	token   *agentToken
	bodies  *replay.Budget          // shared with the roles
	running atomic.Int64            // requests
	roles   sync.Map                // *Front by tag
	upkeep  []func(context.Context) // of cfg.Roles

	failures   *failures
	challenges challenges
}

// New makes a front. Serve runs it.
func New(c Config) *Front {
	f := &Front{cfg: c, id: rand.Text(), bodies: &replay.Budget{}}
	f.broker = &http.Transport{DialContext: relay.KeepingEarlyAnswers(f.dial), MaxIdleConnsPerHost: 64, IdleConnTimeout: wire.LocalIdle, DisableCompression: true}
	f.broker.ReadBufferSize = relay.MaxHeader // it must hold a response's trailers, which carry the details of a gRPC error
	if c.Remote != nil {
		f.remote = &remoteDialer{Remote: *c.Remote, lookup: net.DefaultResolver.LookupHost}
		f.cfg.Dial, f.cfg.Broker, f.broker.IdleConnTimeout = f.remote.dial, c.Remote.ID.String(), wire.RemoteIdle
	}
	f.token = newAgentToken(f.fetchToken)
	f.challenges.pending = map[string]*challenge{}
	f.failures = &failures{report: c.Failed, log: c.Refusals, reported: map[string][]reportedLine{}}
	if c.Failed != nil && c.Tunnels != nil {
		c.Tunnels.failures = f.failures
	}
	if c.Tunnels != nil {
		c.Tunnels.rules = c.URLRules
		if o := c.Tunnels.observer; o != nil {
			o.oneKeyBroker = sync.OnceValue(f.hasOneKeyBroker)
		}
	}
	for tag, role := range c.Roles {
		f.upkeep = append(f.upkeep, f.SetRole(tag, role))
	}
	return f
}

// Serve answers the agent's programs until ctx ends, and closes l.
func (f *Front) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() { f.renewToken(ctx) })
	for _, upkeep := range f.upkeep {
		tasks.Go(func() { upkeep(ctx) })
	}
	if f.cfg.Postgres != nil {
		tasks.Go(func() { (&postgresFront{front: f}).serve(ctx, f.cfg.Postgres) })
	}
	defer f.challenges.flush()
	defer tasks.Wait()
	defer cancel()
	defer f.broker.CloseIdleConnections()
	return relay.Serve(ctx, f.cfg.Tunnels.alsoTLS(l), f)
}

var (
	errStranger = &client.Error{Code: codes.PermissionDenied, Reason: "WRONG_KEY",
		Message: "this address is reserved for a program started by `hexrd run`, and browsers are refused: use the base URL or HTTPS_PROXY from that program's environment"}
	errNotABroker = wire.Unavailable("NO_BROKER", "the broker's SPIFFE ID is mapped by an identity rule: pass it with `hexrd run --broker-id`")
	errNoBroker   = wire.Unavailable("NO_BROKER", "the broker is not responding: on a dev machine, restart it with `hexrd run -- true`. "+
		"Otherwise check that `hexrd broker` is running, that this user can open its socket, and that the user has fewer than 2048 requests in flight. "+
		"The address of a broker on another machine must be tls://HOST:PORT")
)

func (f *Front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodConnect {
		f.tunnel(w, r)
		return
	}
	if r.Header.Get(strayHeader) != "" && f.cfg.Tunnels != nil {
		f.serveStray(w, r)
		return
	}
	if r.URL.Scheme == "https" && f.cfg.Tunnels != nil {
		f.refuseAbsolute(w, r)
		return
	}
	key, path := "", rawPath(r)
	if f.cfg.Key != "" {
		key, path, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
		path = "/" + path
	}
	if !toLoopback(r) && !f.cfg.Tunnels.toBridge(r) || wire.FromOtherOrigin(r, "http://"+r.Host) {
		wire.WriteError(w, errStranger)
		return
	}
	r.Header.Del("Origin") // of a WebSocket library that made it from the base URL
	path = useDefault(r, path)
	if err := f.checkKey(r, key, path); errors.Is(err, errStranger) { // who must not write to the user's terminal
		wire.WriteError(w, err)
		return
	} else if err != nil {
		f.failures.refuse(r.Context(), w, hostIn(path), err)
		return
	}
	f.cfg.Tunnels.observe(w, r, path, func(w http.ResponseWriter, r *http.Request) { f.forward(w, r, path, viaBaseURL) })
}

func (f *Front) isKey(key string) bool {
	return subtle.ConstantTimeCompare([]byte(key), []byte(f.cfg.Key)) == 1
}

// toLoopback returns false for DNS rebinding, where a web page's own name leads to the front. It also refuses
// [::ffff:127.0.0.1], because browsers send no Sec-Fetch-Site there.
func toLoopback(r *http.Request) bool {
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = r.Host
	}
	ip, _ := netip.ParseAddr(host)
	return host == "localhost" || ip.IsLoopback() && !ip.Is4In6()
}
