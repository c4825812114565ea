package campaign

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/hexrdev/hexrd/jepsen/internal/availability"
	"github.com/hexrdev/hexrd/jepsen/nemesis"
	"github.com/hexrdev/hexrd/jepsen/workload"
)

// availability runs the selected cases, each on a new cluster, and prints their table. It continues after any failure.
func (c *Config) availability(ctx context.Context) error {
	cases, err := availability.Select(c.Availability)
	if err != nil {
		return err
	}
	var (
		rows     = make([]availability.Row, len(cases))
		errs     = make([]error, len(cases))
		slots    = make(chan struct{}, max(c.Parallel, 1))
		printing sync.Mutex
		wg       sync.WaitGroup
	)
	for i, one := range cases {
		rows[i].Case = one
		if slots <- struct{}{}; ctx.Err() != nil {
			rows = rows[:i]
			break
		}
		row := &rows[i]
		wg.Go(func() {
			defer func() { <-slots }()
			if err := c.fill(ctx, row, &printing); err != nil {
				errs[i] = fmt.Errorf("%s: %w", one.Name, err)
			}
		})
	}
	wg.Wait()
	table := availability.Table(rows)
	c.say("\n%s", table)
	return errors.Join(append(errs, ctx.Err(), os.WriteFile(filepath.Join(c.Out, "table.md"), []byte(table), 0o600))...)
}

// fill runs a row's case, and prints its result.
func (c *Config) fill(ctx context.Context, row *availability.Row, printing sync.Locker) error {
	name := row.Case.Name
	r := &run{
		c: c, dir: filepath.Join(c.Out, name), title: name, replay: c.command() + " -availability " + name,
		plan: Plan{
			Number: 1, Seed: c.Seed, runSeed: c.Seed, Nodes: row.Case.Nodes, Time: availability.Length,
			Faults: []string{nemesis.Storage}, withoutSpace: c.Loopback,
		},
	}
	out, err := r.execute(ctx, func(ctx context.Context) error { return r.hold(ctx, row) })
	if err != nil {
		return err
	}
	row.Results = out.Results
	printing.Lock()
	defer printing.Unlock()
	c.say("%s", row)
	if err := c.conclude(r, out); err != nil || out.OK() {
		return err
	}
	return ErrFound
}

// hold is live for a case of the availability campaign.
func (r *run) hold(ctx context.Context, row *availability.Row) error {
	if err := r.open(ctx); err != nil {
		return err
	}
	if r.network == nil || r.disks == nil {
		return fmt.Errorf("it needs network namespaces and FUSE: run it as root, without -loopback. %s", strings.Join(r.left, "; "))
	}
	stop, err := r.begin(ctx, (*workload.Load).PrepareLight)
	if err != nil {
		return err
	}
	defer stop()
	if row.Observed, err = row.Case.Hold(ctx, r.target(), r.recorder); err != nil {
		return err
	}
	r.results = append(r.results, row.Case.Check(row.Observed))
	return r.finish(ctx, stop)
}
