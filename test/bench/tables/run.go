package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/hexrdev/hexrd/internal/bench"
)

const (
	emptySecrets = 1024
	valueSize    = 1024
	warmUp       = time.Second
	settle       = 2 * time.Second
)

// run is a cluster that gets one load after the other, and the measurements so far.
type run struct {
	*cluster
	duration time.Duration        // of each measurement
	rounds   int                  // how often each is done; the median counts
	seen     map[string][]float64 // by name, one for each round
	errors   int64
}

func newRun(ctx context.Context, o options, nodeArgs ...string) (*run, error) {
	c, err := startCluster(ctx, o.hexrd, nodeArgs)
	if err != nil {
		return nil, err
	}
	return &run{cluster: c, duration: o.duration, rounds: o.rounds, seen: map[string][]float64{}}, nil
}

// prepare writes the secrets of loads on a small store.
func (r *run) prepare(ctx context.Context) error {
	return bench.Prepare(ctx, r.config(bench.Get, 1, bench.All), 0)
}

// Metrics of a node that only these tables need.
const (
	mHeap       = "go_memstats_heap_alloc_bytes"
	mGoroutines = "go_goroutines"
	mRows       = "hexrd_audit_rows"
	mSnapshot   = "hexrd_snapshot_seconds"
	mSnapshots  = "hexrd_snapshots_total"
)

func (r *run) say(format string, args ...any) {
	_, _ = fmt.Fprintf(os.Stderr, time.Now().Format(time.TimeOnly)+" "+format+"\n", args...)
}

// config returns the configuration of a load whose secrets are already written.
func (r *run) config(workload string, workers int, target string) bench.Config {
	c := bench.Config{
		Workload: workload, Workers: workers, Duration: r.duration, WarmUp: warmUp, ValueSize: valueSize, Secrets: emptySecrets,
		Batch: 10, Target: target, Skip: true, Identities: r.agents, Nodes: r.nodes,
	}
	if p := progress(); p != nil {
		c.Progress = p
	}
	return c
}

// measure keeps a load's rate and median latency under a name.
func (r *run) measure(ctx context.Context, name string, c bench.Config) (bench.Result, error) {
	result, err := bench.Measure(ctx, c)
	if err != nil {
		return result, fmt.Errorf("%s: %w", name, err)
	}
	for _, n := range result.Errors {
		r.errors += n
	}
	r.keep(name, result.Rate)
	return result, nil
}

func (r *run) keep(name string, rate bench.Rate) {
	r.say("%-24s %8.0f/s  p50 %s  p99 %s  %v", name, rate.PerSecond, micro(rate.Latency.P50), micro(rate.Latency.P99), rate.Errors)
	r.see(name, rate.PerSecond)
	r.see(name+" p50", float64(rate.Latency.P50))
	r.see(name+" p99", float64(rate.Latency.P99))
}

func (r *run) see(name string, value float64) { r.seen[name] = append(r.seen[name], value) }

// ratios divides each round's measurement named of by the sum of that round's measurements named to.
func (r *run) ratios(of string, to ...string) []float64 {
	var ratios []float64
	for i, v := range r.seen[of] {
		sum := 0.0
		for _, name := range to {
			if i < len(r.seen[name]) {
				sum += r.seen[name][i]
			}
		}
		if sum > 0 {
			ratios = append(ratios, v/sum)
		}
	}
	return ratios
}

func (r *run) rate(label, name string) row {
	return row{Name: label, Value: median(r.seen[name]), Unit: "/s"}
}

func (r *run) micros(label, name string) row {
	return row{Name: label, Value: median(r.seen[name]), Unit: "us"}
}

func micro(us int64) string { return (time.Duration(us) * time.Microsecond).String() }

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
