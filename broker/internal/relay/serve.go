package relay

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/hexrdev/hexrd/internal/quiet"
)

const (
	HeaderTimeout = 10 * time.Second
	// MaxHeader is in bytes. Nodes charge the broker for the size of an invalid request. Even if a user sends one on each of
	// their connections, the total must stay well within the broker's rate.
	MaxHeader = 16 << 10
	// A front reuses a connection to a host that needs no secret for UpstreamIdle. That ends before the host would close it.
	serverIdle   = 3 * time.Minute
	UpstreamIdle = 30 * time.Second
	// ShutdownTime is how long running requests have to finish once a server's context has ended.
	ShutdownTime = 5 * time.Second
	// farewellTime is how long an aborted request has to tell its program why.
	farewellTime = 500 * time.Millisecond
)

// Serve answers on l until ctx ends, and closes it.
func Serve(ctx context.Context, l net.Listener, h http.Handler) error {
	return ServeNoting(ctx, l, h, HeaderTimeout, nil)
}

// ConnKey finds a request's connection in its context.
type ConnKey struct{}

// ServeNoting is serve that reports each change in a connection's state. For a connection's first request, headerTimeout counts from
// its opening.
func ServeNoting(ctx context.Context, l net.Listener, h http.Handler, headerTimeout time.Duration, note func(net.Conn, http.ConnState)) error {
	requests, endRequests := context.WithCancel(context.WithoutCancel(ctx))
	defer endRequests() // also WebSockets, which Close leaves open
	s := &http.Server{
		Handler:           fullDuplex(h),
		ConnState:         note,
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, ConnKey{}, c) },
		BaseContext:       func(net.Listener) context.Context { return requests },
		ReadHeaderTimeout: headerTimeout, IdleTimeout: serverIdle, MaxHeaderBytes: MaxHeader, ErrorLog: quiet.HTTPServer(quiet.LogOf(ctx)),
	}
	if tunnel, ok := l.(*OneConn); ok {
		s.Protocols, s.HTTP2 = tunnel.protocols(), &http.HTTP2Config{MaxConcurrentStreams: maxStreams}
	}
	var err error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = s.Serve(l)
	}()
	select {
	case <-ended:
		return err
	case <-ctx.Done():
	}
	drain, cancel := context.WithTimeout(requests, ShutdownTime)
	defer cancel()
	if s.Shutdown(drain) != nil {
		_ = s.Close()
	}
	<-ended
	return nil
}

// InterruptIO makes a handler's reads and writes fail soon after ctx ends, so that a program can't keep it by stalling. The handler
// must call stop before it returns.
func InterruptIO(ctx context.Context, w http.ResponseWriter) (stop func()) {
	done := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		defer close(done)
		conn := http.NewResponseController(w)
		_ = conn.SetReadDeadline(time.Now().Add(farewellTime / 2))
		_ = conn.SetWriteDeadline(time.Now().Add(farewellTime))
	})
	return func() {
		if !cancel() {
			<-done
		}
	}
}
