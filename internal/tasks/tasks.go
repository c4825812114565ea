// Package tasks runs the background goroutines of a node, and keeps the reason why the node has to end.
package tasks

import (
	"context"
	"log/slog"
	"sync"

	"github.com/hexrdev/hexrd/internal/quiet"
)

// Group is a set of goroutines with one owner. A task that can't go on calls Fail, and the owner then calls Stop and Wait.
// Safe for concurrent use.
type Group struct {
	log       *slog.Logger
	onFailure func()
	ctx       context.Context
	stop      context.CancelFunc
	running   sync.WaitGroup

	failOnce sync.Once
	failure  error
	failed   chan struct{}
}

// New returns an empty group. onFailure is called once, at the first failure, and must not block.
func New(log *slog.Logger, onFailure func()) *Group {
	g := &Group{log: log, onFailure: onFailure, failed: make(chan struct{})}
	g.ctx, g.stop = context.WithCancel(context.Background())
	return g
}

// Go starts a task, which must return when its context ends. A panic is logged without its value, and fails the group.
func (g *Group) Go(task func(context.Context)) {
	g.running.Go(func() {
		if err := quiet.Catch(g.log, func() error { task(g.ctx); return nil }); err != nil {
			g.Fail(err)
		}
	})
}

// Context is the one that all tasks get. Stop ends it, and a failure does not.
func (g *Group) Context() context.Context { return g.ctx }

// Stop asks all tasks to return.
func (g *Group) Stop() { g.stop() }

// Wait waits until all tasks have returned.
func (g *Group) Wait() { g.running.Wait() }

// Fail records err, unless the group has failed before.
func (g *Group) Fail(err error) {
	g.failOnce.Do(func() {
		g.failure = err
		close(g.failed)
		g.onFailure()
	})
}

// Failed is closed at the first failure.
func (g *Group) Failed() <-chan struct{} { return g.failed }

// Ended reports whether the group has failed or was stopped.
func (g *Group) Ended() bool { return g.Err() != nil || g.ctx.Err() != nil }

// Err returns the first failure, or nil if there was none.
func (g *Group) Err() error {
	select {
	case <-g.failed:
		return g.failure
	default:
		return nil
	}
}
