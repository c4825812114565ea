package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
)

// releaseGoal is the lowest acceptable ratio of a rate to the last release's.
const releaseGoal = 0.95

const lastRelease = "bin/releases/0b1d5b29/hexrd"

func newReleaseCommand() *cobra.Command {
	var (
		o        options
		released string
	)
	cmd := &cobra.Command{
		Use: "release", Short: "Measure gets, puts and brokered requests beside those of a release, with both clusters loaded at once", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rows, err := besideRelease(cmd.Context(), o, released, rivals.atOnce)
			if err != nil {
				return err
			}
			brokered, err := brokerBesideRelease(cmd.Context(), o, released)
			if err != nil {
				return err
			}
			return o.write(report{rows: append(rows, brokered...), text: fmt.Sprintf(
				"%s. Results are medians of %d rounds of %s.", machineName(), o.rounds, o.duration)})
		},
	}
	o.add(cmd, 6*time.Second)
	o.addRounds(cmd)
	cmd.Flags().StringVar(&released, "released", lastRelease, "the released hexrd")
	return cmd
}

func besideRelease(ctx context.Context, o options, released string, measure func(rivals, context.Context) ([]row, error)) (_ []row, err error) {
	var r rivals
	if r.current, err = newRun(ctx, o); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.current.close()) }()
	o.hexrd = released
	if r.released, err = newRun(ctx, o); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.released.close()) }()
	rows, err := measure(r, ctx)
	return append(rows, row{Name: "client errors", Value: float64(r.current.errors + r.released.errors)}.atMost(0)), err
}

// atOnce loads both clusters at the same time, so that a change in the machine's speed affects both alike.
func (r rivals) atOnce(ctx context.Context) ([]row, error) {
	if err := errors.Join(r.current.prepare(ctx), r.released.prepare(ctx)); err != nil {
		return nil, err
	}
	for _, workload := range []string{bench.Get, bench.Put} { // in this order, so that no get waits for the puts' compactions
		for range r.current.rounds {
			if err := r.round(ctx, workload); err != nil {
				return nil, err
			}
		}
	}
	return []row{
		r.row("get, 64 workers", "get", "/s", 1).atLeast(releaseGoal),
		r.row("put, 64 workers", "put", "/s", 1).atLeast(releaseGoal),
		r.row("cluster CPU time per get", "get cpu", "us", 1000),
		r.row("cluster allocations per get", "get alloc", "KiB", 1.0/1000/1024),
	}, nil
}

func brokerBesideRelease(ctx context.Context, o options, released string) (_ []row, err error) {
	near, endNear, err := serveSite(ctx, dev.ServeHTTPS, nearHost, 0)
	if err != nil {
		return nil, err
	}
	defer endNear()
	current, old := &laptop{hexrd: o.hexrd}, &laptop{hexrd: released}
	defer func() { err = errors.Join(err, current.close(ctx), old.close(ctx)) }()
	if err := errors.Join(current.start(ctx, 1, near), old.start(ctx, 1, near)); err != nil {
		return nil, err
	}
	r := rivals{&run{duration: o.duration, seen: map[string][]float64{}}, &run{duration: o.duration, seen: map[string][]float64{}}}
	for range o.rounds {
		both, ctx := errgroup.WithContext(ctx)
		both.Go(func() error { return r.current.call("brokered", current.route, nearHost, 16)(ctx) })
		both.Go(func() error { return r.released.call("brokered", old.route, nearHost, 16)(ctx) })
		if err := both.Wait(); err != nil {
			return nil, err
		}
	}
	return []row{
		r.row("brokered request, 16 callers", "brokered 16", "/s", 1).atLeast(releaseGoal),
		row{Name: "failed brokered requests", Value: float64(r.current.errors + r.released.errors)}.atMost(0),
	}, nil
}

// rivals are two clusters that get the same load.
type rivals struct{ current, released *run }

func (r rivals) round(ctx context.Context, workload string) error {
	both, ctx := errgroup.WithContext(ctx)
	for _, one := range []*run{r.current, r.released} {
		c := one.config(workload, 64, bench.All)
		c.Progress = nil // the two would overwrite each other's line
		both.Go(func() error { return one.load(workload, c)(ctx) })
	}
	return both.Wait()
}

// row compares the measurements with that name. scale converts them to the unit.
func (r rivals) row(label, name, unit string, scale float64) row {
	current, released := r.current.seen[name], r.released.seen[name]
	var ratios []float64
	for i := range min(len(current), len(released)) {
		ratios = append(ratios, current[i]/released[i])
	}
	baseline := "released: " + number(median(released)*scale) + " " + unit
	return row{Name: label, Value: median(current) * scale, Unit: unit}.against(baseline, ratios...)
}
