package broker

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// drainTime is how long a busy broker keeps serving after it was told to stop.
	drainTime = time.Minute
	// withdrawnTime is how long it then serves the connections that it has. Fronts hold their new requests meanwhile, so withdrawnTime,
	// ShutdownTime and the next broker's start must fit into HoldTime.
	withdrawnTime = 5 * time.Second
	// backlogTime lets the broker accept the connections that the kernel has queued.
	backlogTime = 200 * time.Millisecond
	// reuseMargin is for a request that is on its way when its connection has been idle for the longest time.
	reuseMargin = time.Second
	drainPoll   = 10 * time.Millisecond
)

// Drain prepares for a restart. The broker serves as before, new requests too, until it is idle or a minute has passed. Drain then
// calls withdraw, which should stop fronts from connecting, as removing a socket's file does, or closing the listener of ServeTLS.
// It returns at most five seconds later, or as soon as ctx ends. The caller then ends the context of Serve.
func (b *Broker) Drain(ctx context.Context, withdraw func()) {
	b.draining.Store(true)
	b.activity.awaitIdle(ctx, drainTime)
	withdraw()
	sleep.For(ctx, backlogTime)
	b.activity.awaitIdle(ctx, withdrawnTime-backlogTime)
}

// activity tracks a broker's connections, including WebSockets and database sessions. Its zero value is ready to use.
type activity struct {
	mu        sync.Mutex
	reuse     time.Duration          // how long fronts reuse an idle connection; 0: wire.LocalIdle
	idleSince map[net.Conn]time.Time // zero while a connection is in use
}

func (a *activity) reusedFor(idle time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reuse = idle
}

// note is an http.Server's ConnState. The listener reports the close of a hijacked connection, which the server does not.
func (a *activity) note(c net.Conn, state http.ConnState) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.idleSince == nil {
		a.idleSince = map[net.Conn]time.Time{}
	}
	switch state {
	case http.StateNew, http.StateIdle:
		a.idleSince[c] = time.Now()
	case http.StateActive, http.StateHijacked:
		a.idleSince[c] = time.Time{}
	case http.StateClosed:
		delete(a.idleSince, c)
	}
}

// busy also counts a connection that a front may still reuse. If the broker closed it under a request, the front could not know
// whether that request reached the service.
func (a *activity) busy() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, since := range a.idleSince {
		if since.IsZero() || time.Since(since) < cmp.Or(a.reuse, wire.LocalIdle)+reuseMargin {
			return true
		}
	}
	return false
}

func (a *activity) awaitIdle(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for a.busy() {
		if !sleep.For(ctx, drainPoll) {
			return
		}
	}
}
