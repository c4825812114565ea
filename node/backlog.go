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
	// newestFirstFor and backlogWarnsFor count from the last drop.
	newestFirstFor  = 5 * time.Second
	backlogWarnsFor = time.Minute
)

// errDropped is answered and counted as DEADLINE, which the alert HexrdCallsTimeOut looks for.
var errDropped = fmt.Errorf("the caller left while its call was queued: %w", context.DeadlineExceeded)

func (c *call) overdue(now time.Time) bool { return now.Sub(c.queued) >= overdueAfter }

// backlog records when a node's queues last dropped a call. It is safe for concurrent use.
type backlog struct {
	log      *slog.Logger
	logged   rate.Sometimes
	lastDrop atomic.Pointer[time.Time]
}

func newBacklog(log *slog.Logger) *backlog {
	return &backlog{log: log, logged: rate.Sometimes{Interval: backlogWarnsFor}}
}

func (b *backlog) recordDrop(now time.Time) {
	b.lastDrop.Store(&now)
	b.logged.Do(func() {
		b.log.Warn("this node has a backlog, and callers are giving up; if the nodes are short of CPU, add some or reduce the load")
	})
}

func (b *backlog) droppedWithin(d time.Duration, now time.Time) bool {
	last := b.lastDrop.Load()
	return last != nil && now.Sub(*last) < d
}
