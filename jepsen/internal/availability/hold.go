package availability

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
	"github.com/hexrdev/hexrd/jepsen/nemesis"
)

const (
	// Length is how long calls are started under a fault.
	Length = 45 * time.Second

	warmUp    = 3 * time.Second
	waitLimit = time.Minute
	waitPause = 250 * ms
)

// Hold injects the case's faults into a healthy cluster under load. It holds them for Length, and then until the running calls have
// ended, so that healing rescues none. The caller heals the cluster.
func (c Case) Hold(ctx context.Context, t *nemesis.Target, recorder *history.Recorder) (Observed, error) {
	sleep.For(ctx, warmUp)
	leader, err := settledLeader(ctx, t.Cluster)
	if err != nil {
		return Observed{}, err
	}
	nodes := append([]*arena.Node{leader}, peers(t, leader)...)
	if c.isPair() {
		if err := slowDown(ctx, t, leader, nodes[len(c.faults):]); err != nil {
			return Observed{}, err
		}
	}
	start := recorder.Now()
	stop := c.inject(ctx, t, nodes)
	sleep.For(ctx, Length)
	err = until(ctx, "the running calls to end", func(context.Context) bool { return allEndedAfter(recorder.Ops(), start+Length) })
	if err := errors.Join(err, stop()); err != nil {
		return Observed{}, err
	}
	t.Timeline.Add(nemesis.Event{Name: c.Name, Class: "availability", Detail: leader.ID + " led", Start: start, End: recorder.Now()})
	leaders, err := readLeadership(t.Cluster.LogFiles(), leader.ID, recorder.Begun().Add(start))
	return Observed{during(recorder.Ops(), start), leaders}, err
}

// inject starts the faults at the same time, and returns a function that stops them.
func (c Case) inject(ctx context.Context, t *nemesis.Target, nodes []*arena.Node) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	errs := make([]error, len(c.faults))
	var wg sync.WaitGroup
	for i, f := range c.faults {
		wg.Go(func() { errs[i] = f(ctx, t, nodes[i]) })
	}
	return func() error {
		cancel()
		wg.Wait()
		return errors.Join(errs...)
	}
}

// settledLeader returns the leader, once all nodes are voters.
func settledLeader(ctx context.Context, c *arena.Cluster) (leader *arena.Node, _ error) {
	op, err := c.Operator(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = op.Close() }()
	err = until(ctx, "a leader and all voters", func(ctx context.Context) bool {
		members, err := op.Members(ctx)
		leader = c.Node(members.GetLeader())
		return err == nil && leader != nil && int(members.GetVoters()) == len(c.Members())
	})
	return leader, err
}

// allEndedAfter reports whether each worker has ended a call after that time.
func allEndedAfter(all calls, at time.Duration) bool {
	for _, own := range all.byWorker() {
		if own[len(own)-1].End < at {
			return false
		}
	}
	return true
}

func peers(t *nemesis.Target, n *arena.Node) []*arena.Node {
	return slices.DeleteFunc(t.Cluster.Members(), func(other *arena.Node) bool { return other == n })
}

func until(ctx context.Context, what string, done func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	for !done(ctx) {
		if !sleep.For(ctx, waitPause) {
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
	return nil
}
