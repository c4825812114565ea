package node

import (
	"context"
	"sync/atomic"
	"time"
)

// appendLock is held while a leader appends an entry to the log, or hands over leadership.
type appendLock struct {
	held  chan struct{}
	turns atomic.Uint64
}

func newAppendLock() *appendLock { return &appendLock{held: make(chan struct{}, 1)} }

// lock returns false if ctx ended first.
func (l *appendLock) lock(ctx context.Context) bool {
	select {
	case l.held <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (l *appendLock) unlock() {
	l.turns.Add(1)
	<-l.held
}

// holder returns a number that changes with each holder of the lock, or 0 while it is free.
func (l *appendLock) holder() uint64 {
	if len(l.held) == 0 {
		return 0
	}
	return l.turns.Load() + 1
}

// pause keeps further entries back until resume is called. It waits for the entry in progress, but only up to a timeout, since that
// entry may be stuck.
func (l *appendLock) pause(ctx context.Context, timeout time.Duration) (resume func()) {
	ctx, resume = context.WithCancel(ctx)
	locked := make(chan struct{})
	go func() {
		if l.lock(ctx) {
			close(locked)
			<-ctx.Done()
			l.unlock()
		}
	}()
	select {
	case <-locked:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return resume
}
