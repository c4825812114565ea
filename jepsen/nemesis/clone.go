package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/jepsen/arena"
)

// clonedRunning starts a copy of a node that keeps running. The copy must exit.
func clonedRunning(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	n := some(t, r, 1)[0]
	clone, err := n.Clone(ctx)
	if err != nil {
		return n.ID, err
	}
	defer clone.Kill(false)
	if err := errors.Join(n.Continue(), n.WaitHealthy(ctx), clone.Try()); err != nil {
		return n.ID, err
	}
	return n.ID, exits(ctx, clone, "the copy of a running node")
}

// clonedPaused lets a copy take the seat of a paused node, and serve with half of the other nodes. Then those die, and the original
// resumes with the other half. It must exit, because that majority lacks the latest writes.
func clonedPaused(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	nodes := some(t, r, len(t.Cluster.Members()))
	original, behind, ahead := nodes[0], nodes[1:(len(nodes)+1)/2], nodes[(len(nodes)+1)/2:]
	detail := original.ID + ", which resumes with " + names(behind)
	clone, err := original.Clone(ctx)
	if err != nil {
		return detail, err
	}
	original.Disown()
	defer original.Abandon()
	defer clone.Kill(false)
	if err := errors.Join(clone.Try(), clone.WaitHealthy(ctx)); err != nil {
		return detail, fmt.Errorf("%w: a node that does not answer can't be moved: %w", ErrViolation, err)
	}
	for _, n := range behind {
		if err := t.Cluster.Tell(ctx, n); err != nil { // the fence holds only where the move is known
			return detail, err
		}
		n.Kill(false)
	}
	hold(ctx, r, down)
	for _, n := range append(ahead, clone) {
		n.Kill(false)
	}
	for _, n := range behind {
		err = errors.Join(err, n.Start())
	}
	if err := errors.Join(err, original.Continue()); err != nil {
		return detail, err
	}
	return detail, exits(ctx, original, "a node whose copy has taken its seat")
}

// exits checks that a node's process ends by itself.
func exits(ctx context.Context, n *arena.Node, what string) error {
	ctx, cancel := context.WithTimeout(ctx, refusalLimit)
	defer cancel()
	for n.Running() {
		if !sleep.For(ctx, 100*time.Millisecond) {
			return fmt.Errorf("%w: %s keeps running; its log is %s", ErrViolation, what, n.LogFile())
		}
	}
	return nil
}
