package availability

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/nemesis"
)

// silence is how long a node must leave a question unanswered to count as silent.
const silence = 5 * time.Second

// probe fails unless it finds a fault's effect on the node.
type probe func(ctx context.Context, t *nemesis.Target, n *arena.Node) error

// verified injects a fault, and probes the node when the late calls begin. Otherwise a fault that did nothing would pass its case.
func verified(f fault, p probe) fault {
	return func(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
		if err := f(ctx, t, n); err != nil {
			return err
		}
		if !sleep.For(ctx, grace) {
			return ctx.Err()
		}
		if err := p(ctx, t, n); err != nil {
			return fmt.Errorf("verify the fault of %s: %w", n.ID, err)
		}
		return nil
	}
}

func isDown(_ context.Context, _ *nemesis.Target, n *arena.Node) error {
	if n.Running() {
		return errors.New("its process is running")
	}
	return nil
}

// isSilent expects a node whose process exists, but does not answer.
func isSilent(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
	if !n.Running() {
		return errors.New("its process has exited")
	}
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	ctx, cancel := context.WithTimeout(ctx, silence)
	defer cancel()
	if _, err := op.NodeStatus(ctx, n.Address); err == nil {
		return errors.New("it still answers")
	}
	return nil
}

// syncTakes times a sync on the node's disk. A sync takes no context, but the disk delays it only by d.
func syncTakes(d time.Duration) probe {
	return func(_ context.Context, _ *nemesis.Target, n *arena.Node) error {
		file, err := os.CreateTemp(n.Data(), "probe")
		if err != nil {
			return err
		}
		start := time.Now()
		if err := errors.Join(file.Sync(), file.Close(), os.Remove(file.Name())); err != nil {
			return err
		}
		if took := time.Since(start); took < d {
			return fmt.Errorf("a sync took only %s", short(took))
		}
		return nil
	}
}

// diskIsFull expects less than 1 % of free space, since the node can free a little by deleting files.
func diskIsFull(_ context.Context, _ *nemesis.Target, n *arena.Node) error {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(n.Data(), &fs); err != nil {
		return err
	}
	if fs.Bavail >= fs.Blocks/100 {
		return fmt.Errorf("%d of its disk's %d blocks are free", fs.Bavail, fs.Blocks)
	}
	return nil
}

// clockIsAhead asks the cluster, since a node tells its time only to other nodes.
func clockIsAhead(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	members, err := op.Members(ctx)
	if err != nil {
		return err
	}
	for _, m := range members.GetMembers() {
		if m.GetId() == n.ID && m.GetClockSkew().AsDuration() > 0 {
			return nil
		}
	}
	return errors.New("the cluster does not report that its clock is ahead")
}
