package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"

	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

// besideEtcd puts the same loads on hexrd and etcd in turns. program is the child process that drives etcd.
func (r *run) besideEtcd(ctx context.Context, program string, args ...string) (rows []row, err error) {
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	etcd, err := subprocess.Start(ctx, program, args...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, etcd.Close()) }()
	loads := []bench.Config{
		r.config(bench.Get, 64, bench.All), r.config(bench.Get, 256, bench.All), r.config(bench.Put, 64, bench.All), r.config(bench.Put, 256, bench.All),
		r.config(bench.Get, 1, bench.Leader), r.config(bench.Get, 1, bench.Follower), r.config(bench.Put, 1, bench.Leader),
	}
	for round := range r.rounds {
		r.say("round %d of %d", round+1, r.rounds)
		for _, c := range loads {
			turns := []step{r.load(loadName(c), c), r.loadEtcd(etcd, c)}
			if round%2 == 1 {
				slices.Reverse(turns)
			}
			for _, measure := range turns {
				if err := measure(ctx); err != nil {
					return nil, err
				}
			}
		}
	}
	for _, c := range loads {
		rows = append(rows, r.besideTheirs(c))
	}
	for _, workers := range []int{64, 256} { // a get is a durable write of an audit row
		gets, puts := loadName(r.config(bench.Get, workers, bench.All)), "etcd "+loadName(r.config(bench.Put, workers, bench.All))
		rows = append(rows, r.rate(fmt.Sprintf("get to etcd's put, %d workers", workers), gets).
			against(fmt.Sprintf("etcd put: %s /s", number(median(r.seen[puts]))), r.ratios(gets, puts)...))
	}
	return append(rows, row{Name: "client errors, hexrd and etcd", Value: float64(r.errors)}.atMost(0)), nil
}

// loadEtcd puts the same load on etcd.
func (r *run) loadEtcd(etcd *subprocess.Process, c bench.Config) step {
	return func(context.Context) error {
		rate, err := etcd.Ask(subprocess.Order{Workload: c.Workload, Workers: c.Workers, Duration: c.Duration, WarmUp: c.WarmUp, Target: c.Target})
		if err != nil {
			return fmt.Errorf("etcd: %w", err)
		}
		for _, n := range rate.Errors {
			r.errors += n
		}
		r.keep("etcd "+loadName(c), rate)
		return nil
	}
}

func loadName(c bench.Config) string {
	return fmt.Sprintf("%s, %d workers, %s", c.Workload, c.Workers, c.Target)
}

// besideTheirs makes the row that compares hexrd with etcd: median latency for one worker, and throughput otherwise.
func (r *run) besideTheirs(c bench.Config) row {
	name := loadName(c)
	if c.Workers == 1 {
		theirs := "etcd " + name + " p50"
		row := r.micros(fmt.Sprintf("p50 %s at the %s, 1 worker", c.Workload, c.Target), name+" p50").
			against(fmt.Sprintf("etcd: %s us", number(median(r.seen[theirs]))), r.ratios(name+" p50", theirs)...)
		if c.Workload == bench.Get && c.Target == bench.Leader {
			row = row.atMost(1)
		}
		return row
	}
	theirs := "etcd " + name
	row := r.rate(fmt.Sprintf("%s, %d workers", c.Workload, c.Workers), name).against(fmt.Sprintf("etcd: %s /s", number(median(r.seen[theirs]))), r.ratios(name, theirs)...)
	switch {
	case c.Workload == bench.Put:
		return row.atLeast(1.1)
	case c.Workload == bench.Get && c.Workers > 64:
		return row.atLeast(1.6)
	case c.Workload == bench.Get:
		return row.atLeast(1.3)
	}
	return row
}

func etcdVersion(ctx context.Context, etcd string) (string, error) {
	out, err := exec.CommandContext(ctx, etcd, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("etcd does not run: `make bench-etcd` builds it: %w", err)
	}
	if v := regexp.MustCompile(`\d+\.\d+\.\d+`).Find(out); v != nil {
		return string(v), nil
	}
	return "unknown", nil
}
