package server

import (
	"context"
	"log/slog"
	"sync"

	"github.com/hexrdev/hexrd/internal/quiet"
)

// tasks are the goroutines of a node. They end when the node stops. One that fails or panics
// ends the node.
type tasks struct {
	log    *slog.Logger
	ctx    context.Context // of all tasks
	stop   context.CancelFunc
	wg     sync.WaitGroup
	failed chan error // the first failure; nil in it: the node left its cluster
}

func newTasks(log *slog.Logger) *tasks {
	t := &tasks{log: log, failed: make(chan error, 1)}
	t.ctx, t.stop = context.WithCancel(context.Background())
	return t
}

// run starts a task, which returns when its context ends.
func (t *tasks) run(task func(context.Context)) {
	t.wg.Go(func() {
		if err := quiet.Catch(t.log, func() error { task(t.ctx); return nil }); err != nil {
			t.end(err)
		}
	})
}

// end makes Server.Wait return.
func (t *tasks) end(err error) {
	select {
	case t.failed <- err:
	default:
	}
}
