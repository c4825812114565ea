package overload

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// probePause is well below the 100 ms of a cgroup's period, so that the probe meets the throttling of a quota.
	probePause = 30 * time.Millisecond
	// longWait is far above the waits at full load, and a heartbeat can afford several of them within a lease.
	longWait = 50 * time.Millisecond
	// shortageLasts is how long one long wait counts. The remedies shorten the waits, and must not end as soon as they work.
	shortageLasts = 3 * time.Second
)

// Probe tells whether this process is short of CPU, by how long a goroutine waits for a processor. It is safe for concurrent use.
//
// GOMAXPROCS would not tell, because it is at least 2 under any quota and knows nothing of other processes. Nor would the CPU time,
// because a node that is well also uses all of it at full load.
type Probe struct {
	start time.Time
	// Both are times since start. due is 0 while the probe does not run.
	due, shortUntil atomic.Int64
}

// NewProbe returns a Probe that reports no shortage until it runs.
func NewProbe() *Probe { return &Probe{start: time.Now()} }

// Run sleeps and goes to the end of the scheduler's queue, again and again until ctx ends. It calls waited with the length of
// each long wait. That includes the pause before the wait, since the shortage may have begun during the pause.
func (p *Probe) Run(ctx context.Context, waited func(time.Duration)) {
	defer p.due.Store(0)
	for {
		began := time.Since(p.start)
		p.due.Store(int64(began + probePause))
		if !sleep.For(ctx, probePause) {
			return
		}
		runtime.Gosched()
		if now := time.Since(p.start); p.isLate(now) {
			p.shortUntil.Store(int64(now + shortageLasts))
			waited(now - began)
		}
	}
}

func (p *Probe) isLate(now time.Duration) bool {
	due := time.Duration(p.due.Load())
	return due != 0 && now-due >= longWait
}

// ShortOfCPU reports whether the probe is in a long wait, or had one in the last few seconds.
func (p *Probe) ShortOfCPU() bool {
	now := time.Since(p.start)
	return p.isLate(now) || now < time.Duration(p.shortUntil.Load())
}
