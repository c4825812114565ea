package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/handshakes"
)

const (
	// maxUnproven bounds the connections on which no node has accepted a token yet. One agent's burst fits.
	maxUnproven = maxConnections
	// firstRequestTime outlasts a connection that a front has opened and not needed yet, so that no request meets its closing.
	firstRequestTime = 2 * wire.RemoteIdle
	// The handshakes per second for one address, and for all. A refusal closes its connection, so these also bound the calls to the
	// cluster that strangers can cause. Those must stay well within the broker's own rate limit, which all agents share.
	handshakeRate, handshakeRateAll = 250, 2000
)

var errAgentCrowded = &client.Error{Code: codes.ResourceExhausted, Reason: "TOO_MANY_IN_FLIGHT",
	Message: fmt.Sprintf("the broker allows each agent's SPIFFE ID %d connections: wait for some requests to finish, or run another broker", maxConnections)}

// These only go to the log.
var (
	errStrangers     = wire.Unavailable("TOO_MANY_STRANGERS", "the broker closed a connection without a valid token to make room: limit who can reach its port")
	errNoCertificate = wire.Unavailable("NO_IDENTITY", "the broker cannot load its own certificate")
)

// ServeTLS is Serve for a TCP listener that strangers can reach. svid returns the broker's current certificate. To withdraw during
// Drain, close l: the connections that the kernel has queued have had no handshake, so no front has sent a request on them.
func (b *Broker) ServeTLS(ctx context.Context, l net.Listener, svid func() (*x509svid.SVID, error)) error {
	callers := &networkListener{
		Listener: l, broker: b, svid: svid, closed: make(chan struct{}), proven: map[spiffeid.ID]int{},
		unproven: handshakes.Pending{Max: maxUnproven}, rates: handshakes.NewRates(handshakeRate, handshakeRateAll),
	}
	b.activity.reusedFor(wire.RemoteIdle)
	return b.serve(ctx, callers, callers.refuseSurplus(b.withPostgres()), b.firstRequestTime)
}

// networkListener bounds strangers' connections by their address, and agents' by their SPIFFE ID.
type networkListener struct {
	net.Listener
	broker   *Broker
	svid     func() (*x509svid.SVID, error)
	unproven handshakes.Pending
	rates    *handshakes.Rates
	closed   chan struct{}
	closing  sync.Once

	mu     sync.Mutex
	proven map[spiffeid.ID]int // open connections
}

// Accept leaves the handshake to the connection's first read, which has the deadline of a request's header.
func (l *networkListener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if errors.Is(err, net.ErrClosed) && l.broker.draining.Load() { // the open connections are served until Close
		<-l.closed
	}
	if err != nil {
		return nil, err
	}
	source := handshakes.Source(raw.RemoteAddr().String())
	handshake, cancel := context.WithTimeout(context.Background(), relay.HeaderTimeout)
	certificate := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		defer cancel()
		return l.certificateFor(handshake, source)
	}
	c := &networkConn{listener: l, cancel: cancel}
	c.Conn = tls.Server(raw, &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: certificate, SessionTicketsDisabled: true})
	c.leaveUnproven = l.unproven.Begin(source, func() {
		cancel()
		_ = raw.Close()
		l.broker.log.Refused(errStrangers)
	})
	return c, nil
}

// certificateFor waits for a handshake's turn.
func (l *networkListener) certificateFor(ctx context.Context, source string) (*tls.Certificate, error) {
	if err := handshakes.Await(ctx, func() (bool, error) { return l.rates.Allow(source, ""), nil }); err != nil {
		return nil, err
	}
	svid, err := l.svid()
	if err != nil {
		l.broker.log.Refused(errNoCertificate)
		return nil, err
	}
	own := &tls.Certificate{PrivateKey: svid.PrivateKey}
	for _, c := range svid.Certificates {
		own.Certificate = append(own.Certificate, c.Raw)
	}
	return own, nil
}

func (l *networkListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	if err := l.Listener.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// refuseSurplus answers the requests that would give an agent too many connections, before they cost it a use. A forged token can
// only get its own request refused here. A front's own calls pass, since they keep its running requests alive.
func (l *networkListener) refuseSurplus(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := r.Context().Value(relay.ConnKey{}).(*networkConn)
		if claimed, err := wire.ParseToken(r.Header.Get(wire.AgentHeader)); err == nil && r.RequestURI != "/" && conn.isSurplus(claimed.ID) {
			l.broker.log.Refused(errAgentCrowded)
			refuse(w, r, errAgentCrowded)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// networkConn is a stranger's connection, until it carries a token that a node has accepted.
type networkConn struct {
	net.Conn
	listener      *networkListener
	cancel        context.CancelFunc // the handshake's wait
	leaveUnproven func()

	agent  spiffeid.ID // zero while it is unproven; listener.mu guards it and closed
	closed bool
}

// prove counts a request's connection as an agent's, if it came over the network.
func prove(r *http.Request, agent spiffeid.ID) {
	if c, ok := r.Context().Value(relay.ConnKey{}).(*networkConn); ok {
		c.countFor(agent)
	}
}

func isUnproven(r *http.Request) bool {
	c, ok := r.Context().Value(relay.ConnKey{}).(*networkConn)
	if !ok {
		return false
	}
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	return c.agent.IsZero()
}

func (c *networkConn) isSurplus(agent spiffeid.ID) bool {
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	return c.agent != agent && c.listener.proven[agent] >= maxConnections
}

// countFor moves the connection to an agent's count. The zero ID removes it for good.
func (c *networkConn) countFor(agent spiffeid.ID) {
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.closed {
		return
	}
	if c.agent.IsZero() {
		c.leaveUnproven()
	} else if l.proven[c.agent]--; l.proven[c.agent] == 0 {
		delete(l.proven, c.agent)
	}
	if c.agent, c.closed = agent, agent.IsZero(); !c.closed {
		l.proven[agent]++
	}
}

func (c *networkConn) Close() error {
	c.cancel()
	c.countFor(spiffeid.ID{})
	c.listener.broker.activity.note(c, http.StateClosed)
	return c.Conn.Close()
}
