package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// Clients give a try 5 s, and then send it again. An overloaded queue that kept its order would reach each call just as its caller
// leaves, and answer none in time. So it drops the overdue calls whose callers have left. While that happens, a caller with an overdue
// call gets its newest one served first. A burst that all callers wait out stays in order.
const (
	// overdueAfter is how long a call waits before any of this applies. An HTTP client that half-closes its connection seems to have
	// left at once, and still reads its answer.
	overdueAfter = time.Second
	// newestFirstFor counts from the last drop.
	newestFirstFor = 5 * time.Second
	// A node warns after a drop. Callers without a timeout cause none, so it also warns once a call has waited for longWait.
	longWait        = 5 * time.Second
	backlogWarnsFor = time.Minute
)

// errDropped is answered and counted as DEADLINE, which the alert HexrdCallsTimeOut looks for.
var errDropped = fmt.Errorf("the caller left while its call was queued: %w", context.DeadlineExceeded)

func (c *call) overdue(now time.Time) bool { return now.Sub(c.queued) >= overdueAfter }

// backlog records when a node's queues last dropped a call, or gave another reason to warn. It is safe for concurrent use.
type backlog struct {
	log                   *slog.Logger
	logged                rate.Sometimes
	lastDrop, lastWarning atomic.Pointer[time.Time]
}

func newBacklog(log *slog.Logger) *backlog {
	return &backlog{log: log, logged: rate.Sometimes{Interval: backlogWarnsFor}}
}

func (b *backlog) recordDrop(now time.Time) {
	b.lastDrop.Store(&now)
	b.warn(now)
}

func (b *backlog) warn(now time.Time) {
	b.lastWarning.Store(&now)
	b.logged.Do(func() {
		b.log.Warn("this node has a backlog, so calls wait or time out; if the nodes are short of CPU, add some or reduce the load")
	})
}

func (b *backlog) servesNewestFirst(now time.Time) bool {
	last := b.lastDrop.Load()
	return last != nil && now.Sub(*last) < newestFirstFor
}

func (b *backlog) warns(now time.Time) bool {
	last := b.lastWarning.Load()
	return last != nil && now.Sub(*last) < backlogWarnsFor
}
