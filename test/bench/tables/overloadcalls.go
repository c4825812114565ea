package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"
)

// firstTry is the Go client's default AttemptTimeout.
const firstTry = 5 * time.Second

// callLog lets its callers take turns, and records what became of each call.
type callLog struct {
	callers []caller
	running sync.WaitGroup

	mu    sync.Mutex
	calls []timedCall // in the order in which they began
}

type timedCall struct {
	began, ended time.Time // ended is zero while the call runs
	ok           bool
	err          error
}

func (l *callLog) call(ctx context.Context) {
	l.mu.Lock()
	i := len(l.calls)
	l.calls = append(l.calls, timedCall{began: time.Now()})
	l.mu.Unlock()
	err := l.callers[i%len(l.callers)](ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls[i].ended, l.calls[i].ok, l.calls[i].err = time.Now(), err == nil, err
}

// saturate keeps a fixed number of calls in flight, and returns the successes a second.
func (l *callLog) saturate(ctx context.Context, workers int, d time.Duration) float64 {
	began := time.Now()
	for range workers {
		l.running.Go(func() {
			for time.Since(began) < d && ctx.Err() == nil {
				l.call(ctx)
			}
		})
	}
	l.running.Wait()
	return l.rate(began, time.Now())
}

// burst begins all its calls at once, and waits for them.
func (l *callLog) burst(ctx context.Context, calls int) {
	for range calls {
		l.running.Go(func() { l.call(ctx) })
	}
	l.running.Wait()
}

// offer begins calls at a fixed rate, whether or not they are answered.
func (l *callLog) offer(ctx context.Context, perSecond float64, d time.Duration) {
	limited, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	l.offerUntil(ctx, perSecond, limited.Done())
}

// offerUntil is offer until end is closed. The calls that have begun by then continue.
func (l *callLog) offerUntil(ctx context.Context, perSecond float64, end <-chan struct{}) {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for began, sent := time.Now(), 0.0; ; {
		for ; sent < time.Since(began).Seconds()*perSecond; sent++ {
			l.running.Go(func() { l.call(ctx) })
		}
		select {
		case <-tick.C:
		case <-end:
			return
		}
	}
}

// rate returns the successes a second between two times.
func (l *callLog) rate(from, to time.Time) float64 {
	succeeded := l.count(func(c timedCall) bool { return c.ok && c.ended.After(from) && c.ended.Before(to) })
	return float64(succeeded) / to.Sub(from).Seconds()
}

// failuresSince counts among the calls that began after t and have ended.
func (l *callLog) failuresSince(t time.Time) string {
	ended := func(c timedCall) bool { return c.began.After(t) && !c.ended.IsZero() }
	return fmt.Sprintf("%d of %d", l.count(func(c timedCall) bool { return ended(c) && !c.ok }), l.count(ended))
}

// printFailures says when each call failed, and why.
func (l *callLog) printFailures(name string, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.calls {
		if c.err != nil {
			fmt.Fprintf(os.Stderr, "%s failed from %.1f s to %.1f s: %.200q\n", name, c.began.Sub(since).Seconds(), c.ended.Sub(since).Seconds(), c.err)
		}
	}
}

// awaitHealthy reports whether nine in ten of the calls that begin in the second after t succeed within firstTry.
func (l *callLog) awaitHealthy(ctx context.Context, t time.Time) bool {
	begun := func(c timedCall) bool { return c.began.After(t) && c.began.Sub(t) <= time.Second }
	good := func(c timedCall) bool { return begun(c) && c.ok && c.ended.Sub(c.began) < firstTry }
	for wait := time.Until(t) + time.Second; sleep(ctx, wait) == nil; wait = 200 * time.Millisecond {
		if 10*l.count(good) >= 9*l.count(begun) {
			return true
		}
		if time.Since(t) > time.Second+firstTry {
			break
		}
	}
	return false
}

func (l *callLog) count(matches func(timedCall) bool) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.calls {
		if matches(c) {
			n++
		}
	}
	return n
}
