package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/internal/bench"
)

func newReleaseCommand() *cobra.Command {
	var (
		o        options
		released string
	)
	cmd := &cobra.Command{
		Use: "release", Short: "Measure gets and puts beside those of a release, with both clusters loaded at once", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rows, err := besideRelease(cmd.Context(), o, released)
			if err != nil {
				return err
			}
			return o.write(report{section: "release", rows: rows, text: fmt.Sprintf(
				"%s. Results are medians of %d rounds of %s.", machineName(), o.rounds, o.duration)})
		},
	}
	o.add(cmd, 6*time.Second)
	o.addRounds(cmd)
	cmd.Flags().StringVar(&released, "released", "bin/releases/4249669b/hexrd", "hexrd 0.3.0")
	return cmd
}

func besideRelease(ctx context.Context, o options, released string) (_ []row, err error) {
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
	if err := errors.Join(r.current.prepare(ctx), r.released.prepare(ctx)); err != nil {
		return nil, err
	}
	for _, workload := range []string{bench.Get, bench.Put} { // in this order, so that no get waits for the puts' compactions
		for range o.rounds {
			if err := r.round(ctx, workload); err != nil {
				return nil, err
			}
		}
	}
	return []row{
		r.row("get, 64 workers", "get", "/s", 1).atLeast(1.15),
		r.row("put, 64 workers", "put", "/s", 1),
		r.row("cluster CPU time per get", "get cpu", "us", 1000),
		r.row("cluster allocations per get", "get alloc", "KiB", 1.0/1000/1024).atMost(0.6),
		row{Name: "client errors", Value: float64(r.current.errors + r.released.errors)}.atMost(0),
	}, nil
}

// rivals are two clusters that get the same load at the same time, so that a change in the machine's speed affects both alike.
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
	baseline := "0.3.0: " + number(median(released)*scale) + " " + unit
	return row{Name: label, Value: median(current) * scale, Unit: unit}.against(baseline, ratios...)
}
