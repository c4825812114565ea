package node

import (
	"context"
	"log/slog"
	"sync"

	"github.com/hexrdev/hexrd/internal/quiet"
)

// tasks runs the goroutines of a node. The node ends when one of them panics, or calls fail.
type tasks struct {
	log      *slog.Logger
	ctx      context.Context // of all goroutines
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	stopRaft func() // must not block: the disk may hang

	failOnce sync.Once
	failure  error
	failed   chan struct{}
}

func newTasks(log *slog.Logger, stopRaft func()) *tasks {
	t := &tasks{log: log, stopRaft: stopRaft, failed: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// run starts a goroutine, which returns when its context ends.
func (t *tasks) run(task func(context.Context)) {
	t.wg.Go(func() {
		if err := quiet.Catch(t.log, func() error { task(t.ctx); return nil }); err != nil {
			t.fail(err)
		}
	})
}

// fail ends the node with its first failure: it stops answering raft at once, and Done is closed.
func (t *tasks) fail(err error) {
	t.failOnce.Do(func() {
		t.failure = advise(err)
		close(t.failed)
		t.stopRaft()
	})
}

// Done is closed when the node has failed by itself; Err says why.
func (t *tasks) Done() <-chan struct{} { return t.failed }

// Err is why the node failed; nil while it has not.
func (t *tasks) Err() error {
	select {
	case <-t.failed:
		return t.failure
	default:
		return nil
	}
}

// haveEnded reports that the node has failed or is closing.
func (t *tasks) haveEnded() bool { return t.Err() != nil || t.ctx.Err() != nil }
