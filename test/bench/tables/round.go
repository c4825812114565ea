package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

// round takes each measurement once. Those that are compared run next to each other, in reverse order in every other
// round, so that neither always goes first. Puts always run after the gets, so that their compactions slow down no
// other load of the round.
func (r *standard) round(ctx context.Context, reversed bool) error {
	for _, compared := range [][]step{
		{r.echo(256), r.load("get 256", r.config(bench.Get, 256, bench.All))},
		{r.load("leader", r.config(bench.Get, 64, bench.Leader)), r.load("follower", r.config(bench.Get, 64, bench.Follower))},
		{r.load("get 1 follower", r.config(bench.Get, 1, bench.Follower)), r.load("get 1", r.config(bench.Get, 1, bench.Leader)), r.appends(1), r.echo(1)},
		{r.echo(64), r.load("get 64", r.config(bench.Get, 64, bench.All)), r.load("denied 64", r.config(bench.Denied, 64, bench.All))},
		{r.load("put 64", r.config(bench.Put, 64, bench.All))},
		{r.appends(64)},
		{r.disk},
	} {
		if reversed {
			slices.Reverse(compared)
		}
		for _, measure := range compared {
			if err := measure(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// step is one measurement of a round.
type step func(ctx context.Context) error

// alternate takes the measurements in every round, and reverses their order from one round to the next.
func (r *run) alternate(ctx context.Context, steps ...step) error {
	for range r.rounds {
		for _, measure := range steps {
			if err := measure(ctx); err != nil {
				return err
			}
		}
		slices.Reverse(steps)
	}
	return nil
}

// drive measures callers that repeat op, and keeps the result under a name.
func (r *run) drive(name string, callers int, op func(ctx context.Context, caller int) error) step {
	return func(ctx context.Context) error {
		rate, err := bench.Load{Workers: callers, Duration: r.duration, WarmUp: warmUp / 2}.Drive(ctx, op)
		for _, n := range rate.Errors {
			r.errors += n
		}
		r.keep(name, rate)
		return err
	}
}

func (r *standard) echo(workers int) step {
	return func(ctx context.Context) error {
		rate, err := r.machine.echo(ctx, r.config(bench.Get, workers, bench.All))
		if err != nil {
			return fmt.Errorf("echo: %w", err)
		}
		r.keep(fmt.Sprintf("echo %d", workers), rate)
		return nil
	}
}

func (r *run) load(name string, c bench.Config) step {
	return func(ctx context.Context) error {
		result, err := r.measure(ctx, name, c)
		if err == nil && result.Servers != nil {
			r.see(name+" syncs", result.Servers.Syncs)
			r.see(name+" cpu", result.Servers.CPU)
			r.see(name+" alloc", result.Servers.Alloc)
		}
		return err
	}
}

func (r *standard) appends(workers int) step {
	return func(ctx context.Context) error {
		rate, err := r.machine.raft(ctx, subprocess.Order{Workers: workers, Duration: r.duration, WarmUp: warmUp})
		if err != nil {
			return err
		}
		r.keep(fmt.Sprintf("raft %d", workers), rate)
		return nil
	}
}

func (r *standard) disk(ctx context.Context) error {
	rate, err := r.machine.syncs(ctx, r.duration)
	r.see("disk", rate)
	return err
}
