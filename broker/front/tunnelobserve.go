package front

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/duplex"
	"github.com/hexrdev/hexrd/internal/tap"
)

var (
	errPinned  = errors.New("a client rejected hexrd's certificate, so it probably pins its CAs")
	errNotHTTP = errors.New("a client uses gRPC or another protocol than HTTP/1.1")
	errKeyless = errors.New("a client sends no proxy password")
	errNoName  = errors.New("a key can be bound only to a full DNS name")
)

// observer decides which tunnels can be read without breaking the program.
type observer struct {
	tap.Observer
	upstream     outbound.Upstream
	hosts        sync.Map    // *observedHost by HOST:PORT
	oneKeyBroker func() bool // the front's
}

type observedHost struct {
	probe        sync.Once
	unusable     error // for a broker; set by probe
	pinned, read atomic.Bool
}

func (o *observer) host(service string) *observedHost {
	h, _ := o.hosts.LoadOrStore(service, &observedHost{})
	return h.(*observedHost)
}

// obstacle returns why the tunnels to a service must pass unread, or nil.
func (o *observer) obstacle(ctx context.Context, service string) error {
	h := o.host(service)
	h.probe.Do(func() { h.unusable = o.probe(context.WithoutCancel(ctx), service) })
	if h.pinned.Load() {
		return errPinned
	}
	return h.unusable
}

// probe connects as a broker would. The program may reach private addresses and trust CAs that a broker does not.
func (o *observer) probe(ctx context.Context, service string) error {
	name, _, _ := net.SplitHostPort(service)
	if !strings.Contains(name, ".") || net.ParseIP(name) != nil {
		return errNoName
	}
	ctx, cancel := context.WithTimeout(ctx, outbound.DialTimeout)
	defer cancel()
	raw, err := o.upstream.Dial(ctx, "tcp", service)
	if err == nil {
		conn := tls.Client(raw, &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: o.upstream.CAs, ServerName: name})
		err = conn.HandshakeContext(ctx)
		_ = conn.Close()
	}
	var why *client.Error
	if err != nil && errors.As(outbound.ExplainUpstream(ctx, err), &why) {
		return errors.New(why.Message)
	}
	return err
}

// observeTunnel answers a CONNECT, and returns the reason if it could not read the tunnel. It never passes a tunnel to a bound
// host unread, since a front without an observer would not either.
func (f *Front) observeTunnel(ctx context.Context, w http.ResponseWriter, to string) (unread error) {
	t := f.cfg.Tunnels
	if !t.hosts[to] {
		if err := t.observer.obstacle(ctx, to); err != nil {
			t.pass(ctx, w, to)
			return err
		}
	}
	raw := relay.Hijack(w, established)
	if raw == nil {
		return nil
	}
	defer func() { _ = raw.Close() }()
	conn, hello := peekHello(ctx, raw)
	if hello == nil {
		return nil
	}
	if !t.hosts[to] && len(hello.SupportedProtos) > 0 && !slices.Contains(hello.SupportedProtos, "http/1.1") {
		if other, err := t.dial(ctx, "tcp", to); err == nil {
			duplex.Join(ctx, conn, other)
		}
		return errNotHTTP
	}
	secured, host := t.secure(conn, to), t.observer.host(to)
	err := secured.HandshakeContext(ctx)
	if err == nil {
		f.serveTunnel(ctx, secured, to)
	}
	if errors.Is(err, context.Canceled) || err == nil && host.read.Load() { // some clients verify only after the handshake
		return nil
	}
	host.pinned.Store(true)
	return errPinned
}

// peekHello returns a TLS client's first message, or nil, and a connection from which it can be read again.
func peekHello(ctx context.Context, conn net.Conn) (_ net.Conn, hello *tls.ClientHelloInfo) {
	var seen bytes.Buffer
	_ = tls.Server(muteConn{&relay.BufferedConn{Conn: conn, Reader: io.TeeReader(conn, &seen)}}, &tls.Config{
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			hello = h
			return nil, io.EOF
		},
	}).HandshakeContext(ctx)
	return &relay.BufferedConn{Conn: conn, Reader: io.MultiReader(&seen, conn)}, hello
}

// muteConn discards what is written to it.
type muteConn struct{ net.Conn }

func (muteConn) Write(p []byte) (int, error) { return len(p), nil }

// observe passes a request for /HOST[:PORT]/PATH to next, through the observer if there is one. t may be nil.
func (t *Tunnels) observe(w http.ResponseWriter, r *http.Request, path string, next http.HandlerFunc) {
	if t == nil || t.mode != modeObserve {
		next(w, r)
		return
	}
	service, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if !strings.Contains(service, ":") {
		service += ":443"
	}
	t.observer.host(service).read.Store(true)
	seen := tap.Request{Request: r, Service: service, Path: "/" + rest, Bound: t.hosts[service], Brokered: len(wire.SecretsOf(r)) > 0}
	seen.OneKeyBroker = t.observer.oneKeyBroker()
	t.observer.Serve(w, seen, next)
}

// hasOneKeyBroker reports whether the broker says that it adds only one key to a request.
func (f *Front) hasOneKeyBroker() bool {
	ctx, cancel := context.WithTimeout(context.Background(), outbound.DialTimeout)
	defer cancel()
	var broker wire.Hello
	return f.ask(ctx, http.MethodGet, "", &broker) == nil && broker.Secrets < 2
}
