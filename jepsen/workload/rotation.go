package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	rotationPaths = 3
	// rotationAge is how long a set of paths is used. No secret reaches versions_kept in that time.
	rotationAge   = 10 * time.Second
	rotationPause = 150 * time.Millisecond
	rotationLease = time.Second // shorter than most faults, so that rotators take over from each other
)

// rotator is a workload whose workers compete to rotate a few secrets with client.Rotate, and read them meanwhile.
type rotator struct {
	session *Session
	values  atomic.Uint64
}

func (w *rotator) Run(ctx context.Context, worker int, r *rand.Rand) {
	for ctx.Err() == nil {
		o := history.Op{
			Workload: "rotation", Worker: worker, Kind: history.Get,
			Path: fmt.Sprintf("rotation/%d/%d", w.session.recorder.Now()/rotationAge, r.IntN(rotationPaths)),
		}
		if w.session.Do(ctx, r, w.node(r, o), o).Outcome == history.NotFound {
			w.put(ctx, r, o)
		}
		w.rotateUnreliably(ctx, r, o)
		rest(ctx, r, rotationPause)
	}
}

// rotateUnreliably disturbs some rotations between stage and commit.
func (w *rotator) rotateUnreliably(ctx context.Context, r *rand.Rand, o history.Op) {
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	w.rotate(ctx, r, o, func() error {
		switch r.IntN(10) {
		case 0:
			abandon() // the next rotator finds the staged version
		case 1:
			return errors.New("the service rejects the value")
		case 2, 3:
			w.put(ctx, r, o) // must win over the rotation
		}
		return nil
	})
}

// rotate rotates the secret of o, and then reads the replaced version, which is within its grace period.
func (w *rotator) rotate(ctx context.Context, r *rand.Rand, o history.Op, verify func() error) history.Op {
	previous := o
	o.Kind, o.Value = history.Rotate, w.value()
	o = w.session.doWith(ctx, r, w.node(r, o), o, func(ctx context.Context, c *client.Client, o *history.Op) error {
		done, err := c.Rotate(ctx, o.Path, client.RotateOptions{
			Lease:    rotationLease,
			Generate: func(context.Context) ([]byte, error) { return []byte(o.Value), nil },
			Verify: func(_ context.Context, staged client.Secret) error {
				o.Got = staged.Text()
				return verify()
			},
		})
		o.Version, o.GotScope, previous.Asked = done.Version, done.Scope, done.Previous
		return err
	})
	if o.Outcome == history.OK {
		previous.Kind, previous.Must = history.Get, history.OK
		w.session.Do(ctx, r, w.node(r, o), previous)
	}
	return o
}

func (w *rotator) put(ctx context.Context, r *rand.Rand, o history.Op) history.Op {
	o.Kind, o.Value = history.Put, w.value()
	return w.session.Do(ctx, r, w.node(r, o), o)
}

// node picks where to send o. The final operations may use any node, since only their success matters.
func (w *rotator) node(r *rand.Rand, o history.Op) *arena.Node {
	if o.Worker == history.LastWorker {
		return nil
	}
	return pick(r, w.session.cluster.Members())
}

func (w *rotator) value() string { return fmt.Sprintf("t%d", w.values.Add(1)) }

// Last completes one undisturbed rotation.
func (w *rotator) Last(ctx context.Context, r *rand.Rand) {
	o := history.Op{Workload: "rotation", Worker: history.LastWorker, Path: "rotation/last"}
	untilOK(ctx, r, func() history.Op { return w.put(ctx, r, o) })
	untilOK(ctx, r, func() history.Op { return w.rotate(ctx, r, o, func() error { return nil }) })
}
