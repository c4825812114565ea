package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/client"
)

// firstTry is the Go client's default AttemptTimeout.
const firstTry = 5 * time.Second

// tenantLoad is one tenant's clients, which take turns at a batch get.
type tenantLoad struct {
	clients []*client.Client
	paths   []string
	running sync.WaitGroup

	mu    sync.Mutex
	calls []timedCall // in the order in which they began
}

type timedCall struct {
	began, ended time.Time
	ok           bool
}

func (l *tenantLoad) call(ctx context.Context) {
	l.mu.Lock()
	i := len(l.calls)
	l.calls = append(l.calls, timedCall{began: time.Now()})
	l.mu.Unlock()
	results, err := l.clients[i%len(l.clients)].BatchGet(ctx, l.paths, "")
	ok := err == nil && !slices.ContainsFunc(results, func(r client.Result) bool { return r.Err != nil })
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls[i].ended, l.calls[i].ok = time.Now(), ok
}

// saturate keeps a fixed number of calls in flight, and returns the successes a second.
func (l *tenantLoad) saturate(ctx context.Context, workers int, d time.Duration) float64 {
	began := time.Now()
	for range workers {
		l.running.Go(func() {
			for time.Since(began) < d && ctx.Err() == nil {
				l.call(ctx)
			}
		})
	}
	l.running.Wait()
	return l.rateSince(began)
}

// burst begins all its calls at once, and waits for them.
func (l *tenantLoad) burst(ctx context.Context, calls int) (took time.Duration, failed int) {
	began := time.Now()
	for range calls {
		l.running.Go(func() { l.call(ctx) })
	}
	l.running.Wait()
	return time.Since(began), calls - l.successesSince(began)
}

// offer begins calls at a fixed rate, whether or not they are answered. It returns the successes a second during that time.
func (l *tenantLoad) offer(ctx context.Context, perSecond float64, d time.Duration) float64 {
	began, gap := time.Now(), time.Duration(float64(time.Second)/perSecond)
	for at := gap; at <= d && sleep(ctx, at-time.Since(began)) == nil; at += gap {
		l.running.Go(func() { l.call(context.WithoutCancel(ctx)) })
	}
	return l.rateSince(began)
}

func (l *tenantLoad) rateSince(t time.Time) float64 {
	return float64(l.successesSince(t)) / time.Since(t).Seconds()
}

func (l *tenantLoad) successesSince(t time.Time) int {
	return l.count(func(c timedCall) bool { return c.ok && c.ended.After(t) })
}

// healthyAt reports whether nine in ten of the calls that began in the second after t succeeded within firstTry.
func (l *tenantLoad) healthyAt(t time.Time) bool {
	begun := func(c timedCall) bool { return c.began.After(t) && c.began.Sub(t) <= time.Second }
	good := func(c timedCall) bool { return begun(c) && c.ok && c.ended.Sub(c.began) < firstTry }
	return 10*l.count(good) >= 9*l.count(begun)
}

func (l *tenantLoad) count(matches func(timedCall) bool) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.calls {
		if matches(c) {
			n++
		}
	}
	return n
}

func (l *tenantLoad) close() {
	for _, c := range l.clients {
		_ = c.Close()
	}
	l.running.Wait()
}
