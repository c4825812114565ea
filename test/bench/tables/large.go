package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
)

const (
	rowsBatch     = 100 // paths of a batch that makes audit rows
	mediumSecrets = 200_000
	restarts      = 3
	snapshotLimit = 10 * time.Minute
	snapshotPoll  = 50 * time.Millisecond
	firstAnswer   = 5 * time.Millisecond // between tries
)

// large fills the store, and measures what must not grow with it.
func (r *standard) large(ctx context.Context) ([]row, error) {
	if r.secrets == 0 {
		return nil, nil
	}
	rows, filled, err := r.medium(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.fill(ctx, filled, r.secrets, r.auditRows); err != nil {
		return nil, err
	}
	with := fmt.Sprintf(" %d secrets, %d audit rows", r.secrets, r.auditRows)
	c := r.config(bench.Get, 64, bench.All)
	c.Secrets = r.secrets
	gets, err := r.besideEmpty(ctx, c, with)
	if err != nil {
		return nil, err
	}
	rows = append(rows, gets...)
	for _, more := range []func(context.Context, bench.Config) (row, error){r.snapshotStall, r.restart, r.resident} {
		row, err := more(ctx, c)
		if err != nil {
			return nil, err
		}
		row.Name += with
		rows = append(rows, row)
	}
	return rows, nil
}

// medium measures gets on the way to a much larger store. It returns how many secrets the store then has.
func (r *standard) medium(ctx context.Context) (rows []row, filled int, err error) {
	if r.secrets <= mediumSecrets {
		return nil, emptySecrets, nil
	}
	if err := r.fill(ctx, emptySecrets, mediumSecrets, 0); err != nil {
		return nil, 0, err
	}
	c := r.config(bench.Get, 64, bench.All)
	c.Secrets = mediumSecrets
	rows, err = r.besideEmpty(ctx, c, fmt.Sprintf(" %d secrets", mediumSecrets))
	return rows, mediumSecrets, err
}

// besideEmpty compares gets on the large store with gets on a second, nearly empty cluster, in turns. Earlier figures
// would not do, because the machine's speed may have changed since.
func (r *standard) besideEmpty(ctx context.Context, c bench.Config, with string) (_ []row, err error) {
	empty, err := r.start(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, empty.close()) }()
	clear(r.seen) // of another size
	empty.seen = r.seen
	if err := empty.prepare(ctx); err != nil {
		return nil, err
	}
	few := r.config(bench.Get, 64, bench.All)
	turns := []step{r.load("get few of large", few), empty.load("get empty", empty.config(bench.Get, 64, bench.All)), r.load("get large", c)}
	for range r.rounds {
		for _, measure := range turns {
			if err := measure(ctx); err != nil {
				return nil, err
			}
		}
		slices.Reverse(turns)
	}
	r.errors += empty.errors
	const beside = "nearly empty store"
	return []row{
		r.rate("get, 64 workers,"+with, "get large").against(beside, r.ratios("get large", "get empty")...).atLeast(0.9),
		r.rate(fmt.Sprintf("get of only %d of the secrets, 64 workers,", few.Secrets)+with, "get few of large").against(beside, r.ratios("get few of large", "get empty")...),
	}, nil
}

// fill adds to the filled secrets, and reads them until the audit has at least rows rows.
func (r *run) fill(ctx context.Context, filled, secrets, rows int) error {
	r.say("writing %d secrets", secrets)
	c := r.config(bench.Get, 1, bench.All)
	c.Secrets = filled
	from := c.Each()
	c.Secrets = secrets
	if from < c.Each() {
		if err := bench.Prepare(ctx, c, from); err != nil {
			return err
		}
	}
	r.say("making %d audit rows", rows)
	c = r.config(bench.BatchGet, len(r.agents), bench.All)
	c.Batch, c.Secrets, c.WarmUp = rowsBatch, secrets, 0
	for {
		s, err := r.nodes[0].Metrics(ctx)
		if err != nil {
			return err
		}
		if s[mRows] >= float64(rows) {
			return nil
		}
		result, err := bench.Measure(ctx, c)
		if err != nil {
			return err
		}
		if result.Operations == 0 {
			return fmt.Errorf("no audit rows come: no batch was answered within %s; errors: %v", c.Duration, result.Errors)
		}
	}
}

// snapshotStall measures the longest time without any answer while the leader makes a snapshot under load. That
// includes any time for which Apply is blocked. A shared disk also stalls now and then, so it takes the median of
// several snapshots.
func (r *standard) snapshotStall(ctx context.Context, c bench.Config) (row, error) {
	var gaps []float64
	for range r.rounds {
		gap, err := r.snapshotGap(ctx, c)
		if err != nil {
			return row{}, fmt.Errorf("snapshot under load: %w", err)
		}
		gaps = append(gaps, float64(gap)/1000)
		r.say("longest time without an answer around a snapshot: %s", micro(gap))
	}
	name := fmt.Sprintf("longest stall during a leader's snapshot, median of %d,", r.rounds)
	return row{Name: name, Value: median(gaps), Unit: "ms", Rounds: gaps}.atMost(50), nil
}

func (r *standard) snapshotGap(ctx context.Context, c bench.Config) (int64, error) {
	leader, err := bench.LeaderOf(ctx, r.nodes)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, snapshotLimit)
	defer cancel()
	loading, stop := context.WithCancel(ctx)
	defer stop()
	made := make(chan error, 1)
	before, err := r.nodes[leader].Metrics(ctx)
	if err != nil {
		return 0, err
	}
	go func() {
		defer stop()
		made <- awaitSnapshot(ctx, r.nodes[leader], before[mSnapshots])
	}()
	c.Duration = snapshotLimit
	result, err := bench.Measure(loading, c)
	if loading.Err() != nil && ctx.Err() == nil {
		err = nil // the load was stopped because the snapshot is complete
	}
	return result.Gap, errors.Join(err, <-made)
}

func awaitSnapshot(ctx context.Context, n bench.Node, before float64) error {
	for {
		s, err := n.Metrics(ctx)
		if err != nil {
			return err
		}
		if s[mSnapshots] > before {
			return sleep(ctx, settle)
		}
		if err := sleep(ctx, snapshotPoll); err != nil {
			return err
		}
	}
}

// restart kills a follower some times, and takes the time from its start to its
// first answer.
func (r *run) restart(ctx context.Context, c bench.Config) (row, error) {
	var took []float64
	for range restarts {
		leader, err := bench.LeaderOf(ctx, r.nodes)
		if err != nil {
			return row{}, err
		}
		n := r.nodes[(leader+1)%len(r.nodes)]
		if err := r.signal(ctx, n.ID, "KILL"); err != nil {
			return row{}, err
		}
		began, started := time.Now(), make(chan error, 1)
		go func() { started <- r.startNode(ctx, n.ID) }()
		err = awaitAnswer(ctx, c.Identities[0], n.Addr)
		took = append(took, time.Since(began).Seconds())
		r.say("restart: %.2f s", took[len(took)-1])
		if err := errors.Join(err, <-started); err != nil {
			return row{}, fmt.Errorf("restart: %w", err)
		}
	}
	return row{Name: "restart after SIGKILL until the first response,", Value: median(took), Unit: "s", Rounds: took}.atMost(3), nil
}

func awaitAnswer(ctx context.Context, id client.Config, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, snapshotLimit)
	defer cancel()
	id.Addrs, id.OnlyAddrs, id.AttemptTimeout = []string{addr}, true, time.Second
	for {
		cl, err := client.Dial(ctx, id)
		if err != nil {
			return err
		}
		_, err = cl.Get(ctx, bench.Path(0))
		if closed := cl.Close(); err == nil {
			return closed
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the node does not answer: %w", err)
		}
		if err := sleep(ctx, firstAnswer); err != nil {
			return err
		}
	}
}

// resident is the memory of the largest node, after a load.
func (r *standard) resident(ctx context.Context, c bench.Config) (row, error) {
	result, err := r.measure(ctx, "get resident", c)
	if err != nil {
		return row{}, err
	}
	return row{Name: "largest node RSS under load,", Value: result.Servers.Resident / (1 << 20), Unit: "MiB"}.atMost(500), nil
}
