package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/internal/bench"
)

const (
	mApplied      = "hexrd_fsm_applied_index"
	catchUpAgents = 8
	catchUpLimit  = 10 * time.Minute
	catchUpPoll   = 50 * time.Millisecond
)

func newCatchUpCommand() *cobra.Command {
	var (
		o                 options
		auditRows, missed int
	)
	cmd := &cobra.Command{
		Use: "catchup", Short: "Measure a follower's return, with a small store and one that is at least ten times as large", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rows, err := measureCatchUp(cmd.Context(), o, auditRows, missed)
			if err != nil {
				return err
			}
			return o.write(report{section: "catchup", rows: rows, text: fmt.Sprintf(
				"%s. Each follower missed at least %d entries, returned once, and got no snapshot.", machineName(), missed)})
		},
	}
	o.add(cmd, time.Second)
	cmd.Flags().IntVar(&auditRows, "rows", 50_000, "audit rows of the small store")
	cmd.Flags().IntVar(&missed, "missed", 100_000, "log entries that the follower misses")
	return cmd
}

// absence is a cluster with a follower that is down.
type absence struct {
	*run
	leader, follower bench.Node
	left             bench.Sample // the leader's metrics when the follower stopped
}

func measureCatchUp(ctx context.Context, o options, auditRows, missed int) (rows []row, err error) {
	var small, large absence
	for _, a := range []*absence{&small, &large} {
		if a.run, err = newRun(ctx, o); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, a.close()) }()
		if err := a.begin(ctx, auditRows, a == &large); err != nil {
			return nil, err
		}
		auditRows = 10 * int(a.left[mRows])
	}
	other := make(chan error, 1)
	go func() { other <- large.miss(ctx, missed) }()
	if err := errors.Join(small.miss(ctx, missed), <-other); err != nil {
		return nil, err
	}
	for _, a := range []*absence{&small, &large} {
		took, err := a.end(ctx)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row{Name: fmt.Sprintf("return of a follower that left with %.0f audit rows", a.left[mRows]), Value: took.Seconds(), Unit: "s"})
	}
	rows[1] = rows[1].against("the smaller store", rows[1].Value/rows[0].Value).atMost(1.5)
	return rows, nil
}

// begin fills the store, and stops a follower cleanly, so that it will replay only what it missed.
func (a *absence) begin(ctx context.Context, auditRows int, newSegment bool) error {
	a.agents = a.agents[:catchUpAgents]
	if err := a.fill(ctx, 0, emptySecrets, auditRows); err != nil {
		return err
	}
	leader, err := bench.LeaderOf(ctx, a.nodes)
	if err != nil {
		return err
	}
	a.leader, a.follower = a.nodes[leader], a.nodes[(leader+1)%len(a.nodes)]
	if newSegment {
		if err := a.fillSegment(ctx); err != nil {
			return err
		}
	}
	if a.left, err = a.leader.Metrics(ctx); err != nil {
		return err
	}
	if err := awaitApplied(ctx, a.follower, a.left[mApplied]); err != nil {
		return err
	}
	return a.signal(ctx, a.follower.ID, "TERM")
}

// fillSegment adds audit rows until the leader's log begins a new segment. Stores of this size keep only their last segment for an
// absent member, so the missed entries must fit into it. The small store's first segment still has that room.
func (a *absence) fillSegment(ctx context.Context) error {
	segments := filepath.Join(a.devDir(), "nodes", a.leader.ID, "data", "raft", "wal", "*.wal")
	before, err := filepath.Glob(segments)
	for now := before; err == nil && slices.Max(now) == slices.Max(before); now, err = filepath.Glob(segments) {
		metrics, err := a.leader.Metrics(ctx)
		if err != nil {
			return err
		}
		if err := a.fill(ctx, emptySecrets, emptySecrets, int(metrics[mRows])+1000); err != nil {
			return err
		}
	}
	return err
}

// miss makes log entries of about one get each.
func (a *absence) miss(ctx context.Context, entries int) error {
	a.say("making %d log entries", entries)
	c := a.config(bench.Get, 2, bench.All)
	c.Nodes, c.WarmUp, c.Progress = []bench.Node{a.leader}, 0, nil
	for {
		now, err := a.leader.Metrics(ctx)
		if err != nil || now[mApplied]-a.left[mApplied] >= float64(entries) {
			return err
		}
		result, err := bench.Measure(ctx, c)
		if err != nil {
			return err
		}
		if result.Operations == 0 {
			return fmt.Errorf("no get was answered within %s; errors: %v", c.Duration, result.Errors)
		}
	}
}

// end starts the follower, and returns how long it takes to apply what it missed. It fails if a snapshot replaced the store.
func (a *absence) end(ctx context.Context) (time.Duration, error) {
	store := filepath.Join(a.devDir(), "nodes", a.follower.ID, "data", "store", "db")
	before, err1 := os.Stat(store)
	goal, err2 := a.leader.Metrics(ctx)
	if err := errors.Join(err1, err2); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := a.startNode(ctx, a.follower.ID); err != nil {
		return 0, err
	}
	if err := awaitApplied(ctx, a.follower, goal[mApplied]); err != nil {
		return 0, err
	}
	took := time.Since(began)
	after, err := os.Stat(store)
	if err == nil && !os.SameFile(before, after) {
		err = errors.New("the follower got a snapshot")
	}
	return took, err
}

func awaitApplied(ctx context.Context, n bench.Node, index float64) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	for {
		if now, err := n.Metrics(ctx); err != nil || now[mApplied] >= index {
			return err
		}
		if err := sleep(ctx, catchUpPoll); err != nil {
			return err
		}
	}
}
