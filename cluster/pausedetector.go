package cluster

import (
	"errors"
	"sync/atomic"
	"time"
)

const (
	beatEvery  = 250 * time.Millisecond
	pauseLimit = 3 * time.Second
)

var errPaused = errors.New("the process was paused, so its pending message may be stale")

// pauseDetector notices that this process was paused: stopped, or without a processor for long.
// What it was about to answer was decided before the pause. The caller may have been blocked
// since, and the node does not know of it yet.
type pauseDetector struct {
	start time.Time
	limit time.Duration
	last  atomic.Int64 // since start, by the monotonic clock
}

func newPauseDetector(limit time.Duration) *pauseDetector {
	return &pauseDetector{start: time.Now(), limit: limit}
}

func (p *pauseDetector) paused() bool {
	return time.Since(p.start)-time.Duration(p.last.Load()) > p.limit
}

// run notes the time again and again, until done is closed. After a pause it first calls after;
// paused stays true until that returns.
func (p *pauseDetector) run(done <-chan struct{}, after func()) {
	tick := time.NewTicker(beatEvery)
	defer tick.Stop()
	for {
		now := time.Since(p.start) // before the check: a pause right after it must show in the next one
		if p.paused() {
			after()
		}
		p.last.Store(int64(now))
		select {
		case <-tick.C:
		case <-done:
			return
		}
	}
}
