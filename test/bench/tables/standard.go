package main

import (
	"context"
	"errors"
)

// standard is the run of the standard table.
type standard struct {
	*run
	machine   *machine
	start     func(context.Context) (*run, error) // another cluster, for the rows of the large store
	failovers int
	arrivals  int // connections of the burst
	secrets   int // of the large store; 0: without its rows
	auditRows int // of the large store
}

// measureAll measures all rows of the table.
func (r *standard) measureAll(ctx context.Context) (rows []row, err error) {
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	if r.machine, err = startMachine(ctx, r.dir, r.agents[0]); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.machine.close()) }()
	for round := range r.rounds {
		r.say("round %d of %d", round+1, r.rounds)
		if err := r.round(ctx, round%2 == 1); err != nil {
			return nil, err
		}
	}
	rows = r.rows()
	for _, more := range []func(context.Context) ([]row, error){r.failover, r.burst, r.large} {
		some, err := more(ctx)
		if err != nil {
			return nil, err
		}
		rows = append(rows, some...)
	}
	return append(rows, row{Name: "client errors under all loads", Value: float64(r.errors)}.atMost(0)), nil
}

func (r *standard) rows() []row {
	return []row{
		r.rate("echo, 64 workers", "echo 64"),
		r.rate("echo, 256 workers", "echo 256"),
		r.rate("bare Raft append, 1 in flight", "raft 1"),
		r.rate("bare Raft append, 64 in flight", "raft 64"),
		r.rate("disk syncs", "disk"),
		r.rate("get, 64 workers", "get 64").against("echo, 64 workers", r.ratios("get 64", "echo 64")...).atLeast(0.38),
		r.rate("get, 256 workers", "get 256").against("echo, 256 workers", r.ratios("get 256", "echo 256")...).atLeast(0.50),
		r.rate("get at a follower, 64 workers", "follower").against("get at the leader", r.ratios("follower", "leader")...).atLeast(0.9),
		r.rate("get at the leader, 64 workers", "leader"),
		r.rate("put, 64 workers", "put 64").against("get, 64 workers", r.ratios("put 64", "get 64")...).atLeast(0.8),
		r.rate("denied put, 64 workers", "denied 64").against("get, 64 workers", r.ratios("denied 64", "get 64")...),
		r.micros("p50 get at the leader, 1 worker", "get 1 p50").against("bare Raft append, 1 in flight", r.ratios("get 1 p50", "raft 1 p50")...).atMost(1.7),
		r.micros("p50 get at the leader, 1 worker", "get 1 p50").against("echo plus bare Raft append", r.ratios("get 1 p50", "echo 1 p50", "raft 1 p50")...),
		r.micros("p50 get at a follower, 1 worker", "get 1 follower p50").against("bare Raft append, 1 in flight", r.ratios("get 1 follower p50", "raft 1 p50")...),
		r.micros("p50 bare Raft append, 1 in flight", "raft 1 p50"),
		r.micros("p50 echo, 1 worker", "echo 1 p50"),
		r.micros("p99 get, 64 workers", "get 64 p99"),
		row{Name: "leader's log syncs per get, 64 workers", Value: median(r.seen["get 64 syncs"])}.atMost(0.1),
		{Name: "cluster CPU time per 1,000 gets, 64 workers", Value: median(r.seen["get 64 cpu"]), Unit: "s"},
		{Name: "cluster allocations per get, 64 workers", Value: median(r.seen["get 64 alloc"]) / 1000 / 1024, Unit: "KiB"},
	}
}
