package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// fewConnections may all close at once.
	fewConnections = 200
	// shedNotice comes first, so that load balancers and watches learn of the stop. Watches get a bookmark every 2 s.
	shedNotice = 2 * time.Second
	// shedEvery is the pause between two closed connections, unless there are too many for that.
	shedEvery = 20 * time.Millisecond
	// A call's response has been sent responseTime after its end.
	responseTime = 100 * time.Millisecond
)

// Shed closes callers' connections one by one before the node stops, until few are left or the time is over. If a fleet lost them
// at once, its handshakes would starve the other nodes just when the quorum needs all of them.
func (l *Listener) Shed(ctx context.Context, within time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	conns := slices.DeleteFunc(l.conns.all(), func(c *Conn) bool { return !c.caller() })
	if len(conns) <= fewConnections || !sleep.For(ctx, shedNotice) {
		return
	}
	l.turns.shedding.Store(true)
	var closing sync.WaitGroup
	defer closing.Wait()
	every := min(shedEvery, (within-shedNotice)/time.Duration(len(conns)))
	for at := time.Now(); len(conns) > fewConnections && sleep.For(ctx, time.Until(at)); at = at.Add(every) {
		if i := slices.IndexFunc(conns, betweenCalls); i >= 0 {
			c := conns[i]
			conns = slices.Delete(conns, i, i+1)
			closing.Go(func() { _ = c.Close() })
		}
	}
}

// betweenCalls reports whether closing a connection would interrupt only streams. Not every client retries a call.
func betweenCalls(c *Conn) bool {
	quietFor := time.Since(c.opened) - time.Duration(c.lastUsed.Load())
	return c.calls.Load() == c.streams.Load() && quietFor > responseTime
}

// turnsAway keeps the clients that were shed from coming back. HTTP stays open, for probes and for clients that don't retry.
func (h *turns) turnsAway(proto protocol) bool {
	failsOver := proto == protoSession || proto == protoGRPC
	return failsOver && h.shedding.Load()
}
