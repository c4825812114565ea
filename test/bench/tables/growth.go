package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
)

// growth measures how the cost of an operation grows with what the cluster holds.
// The cost is the nodes' CPU time: a busy machine changes it less than latency.
type growth struct {
	*run
	steps int // sizes to measure, each growthFactor times the one before
	rows  []row
}

const (
	growthFactor = 4
	growthStart  = 1024  // secrets
	growthAgents = 16    // at first
	growthRows   = 16384 // at first
	growthShown  = 100   // secrets of a list, rows of a query
	// snapshotLoad is how many times longer than usual the load runs while snapshots are measured.
	snapshotLoad = 3
	// noise is the factor by which a cost may exceed logarithmic growth.
	noise = 1.25
)

// measureAll measures one dimension after the other.
func (r *growth) measureAll(ctx context.Context) error {
	for _, dimension := range []func(context.Context) error{r.versions, r.callers, r.secrets, r.auditRows} {
		if err := dimension(ctx); err != nil {
			return err
		}
	}
	return nil
}

// cost runs a load, and returns the CPU time of all nodes for one operation, in microseconds.
func (r *growth) cost(ctx context.Context, c bench.Config) (float64, error) {
	result, err := bench.Measure(ctx, c)
	if err == nil && result.Servers == nil {
		err = fmt.Errorf("%s: nothing was answered: %v", c.Workload, result.Errors)
	}
	if err != nil {
		return 0, err
	}
	return result.Servers.CPU * 1000, nil
}

// add makes a row for the cost at each size, compared with the cost at the first size. The goal is logarithmic growth.
func (r *growth) add(what, unit string, costs []float64, sizes []int, of string) {
	for i, cost := range costs {
		row := row{Name: fmt.Sprintf("%s, %d %s", what, sizes[i], of), Value: cost, Unit: unit}
		if i > 0 && costs[0] > 0 {
			row = row.against(fmt.Sprintf("at %d", sizes[0]), cost/costs[0]).
				atMost(math.Round(noise*math.Log(float64(sizes[i]))/math.Log(float64(sizes[0]))*100) / 100)
		}
		r.say("%s: %s %s", row.Name, number(cost), unit)
		r.rows = append(r.rows, row)
	}
}

func (r *growth) sizes(from int) []int {
	sizes := make([]int, 0, r.steps)
	for range r.steps {
		sizes = append(sizes, from)
		from *= growthFactor
	}
	return sizes
}

// secrets measures costs as the total number of secrets grows.
func (r *growth) secrets(ctx context.Context) error {
	sizes := r.sizes(growthStart)
	costs := map[string][]float64{}
	for _, size := range sizes {
		for _, workload := range []string{bench.Get, bench.Put, bench.List} {
			c := r.config(workload, 64, bench.All)
			c.Secrets, c.Batch, c.Skip = size, growthShown, workload != bench.Get
			cost, err := r.cost(ctx, c)
			if err != nil {
				return err
			}
			if workload == bench.List { // its cost may grow with the secrets that it returns
				cost /= float64(min(growthShown, c.Each()))
			}
			costs[workload] = append(costs[workload], cost)
		}
		c := r.config(bench.Put, 1, bench.All)
		c.Secrets, c.Skip, c.Duration = size, true, snapshotLoad*r.duration
		snapshot, err := r.snapshots(ctx, c)
		if err != nil {
			return err
		}
		restart, err := r.restartLeast(ctx)
		if err != nil {
			return err
		}
		costs["snapshot"], costs["restart"] = append(costs["snapshot"], snapshot), append(costs["restart"], restart)
	}
	for _, workload := range []string{bench.Get, bench.Put} {
		r.add(workload, "us", costs[workload], sizes, "secrets")
	}
	r.add(fmt.Sprintf("list of up to %d, per item", growthShown), "us", costs[bench.List], sizes, "secrets")
	r.add("snapshot", "ms", costs["snapshot"], sizes, "secrets")
	r.add(fmt.Sprintf("restart, best of %d", restarts), "ms", costs["restart"], sizes, "secrets")
	return nil
}

// snapshots returns the median duration of all nodes' snapshots, in milliseconds. The load is one worker's puts, so
// that each snapshot has about as much to write, and a free processor.
func (r *growth) snapshots(ctx context.Context, c bench.Config) (float64, error) {
	looking, end := context.WithCancel(ctx)
	defer end()
	seen := make(chan []float64, 1)
	go func() { seen <- r.watchSnapshots(looking) }()
	_, err := bench.Measure(ctx, c)
	end()
	took := <-seen
	if err == nil && len(took) == 0 {
		err = errors.New("no snapshot was made under puts: measure for longer")
	}
	if err != nil {
		return 0, err
	}
	return median(took), nil
}

// watchSnapshots collects the duration of each snapshot, in milliseconds, until ctx ends.
func (r *growth) watchSnapshots(ctx context.Context) (took []float64) {
	made := make([]float64, len(r.nodes))
	for first := true; sleep(ctx, snapshotPoll) == nil; first = false {
		for i, n := range r.nodes {
			s, err := n.Metrics(ctx)
			if err != nil {
				return took
			}
			if s[mSnapshots] > made[i] && !first {
				took = append(took, s[mSnapshot]*1000)
			}
			made[i] = s[mSnapshots]
		}
	}
	return took
}

// restartLeast returns the shortest time from a follower's restart to its first answer, in milliseconds. The slower
// restarts replay more of the log that the previous load left, which depends on the snapshot settings and not on the
// store's size.
func (r *growth) restartLeast(ctx context.Context) (float64, error) {
	row, err := r.restart(ctx, r.config(bench.Get, 1, bench.All))
	if err != nil {
		return 0, err
	}
	return slices.Min(row.Rounds) * 1000, nil
}

// callers measures gets as the number of agents grows. Each agent has its own secrets.
func (r *growth) callers(ctx context.Context) error {
	sizes := r.sizes(growthAgents)
	var gets []float64
	for _, size := range sizes {
		identities, err := r.mintAgents(size)
		if err != nil {
			return err
		}
		c := r.config(bench.Get, 64, bench.All)
		c.Identities, c.Secrets, c.Workers, c.Skip = identities, 4*size, 64, false
		cost, err := r.cost(ctx, c)
		if err != nil {
			return err
		}
		gets = append(gets, cost)
	}
	r.add(bench.Get, "us", gets, sizes, "agents")
	return nil
}

// versions measures gets and puts as the number of versions of each secret grows.
func (r *growth) versions(ctx context.Context) error {
	const secrets = 64
	var gets, puts []float64
	sizes := []int{4, 16, 64}
	for _, size := range sizes {
		if err := r.set(ctx, map[string]string{"versions_kept": fmt.Sprint(size)}); err != nil {
			return err
		}
		c := r.config(bench.Get, 64, bench.All)
		c.Secrets, c.Identities, c.Skip = secrets, r.agents[:secrets], true
		for range size {
			if err := bench.Prepare(ctx, c, 0); err != nil {
				return err
			}
		}
		for workload, costs := range map[string]*[]float64{bench.Get: &gets, bench.Put: &puts} {
			c.Workload = workload
			cost, err := r.cost(ctx, c)
			if err != nil {
				return err
			}
			*costs = append(*costs, cost)
		}
	}
	r.add(bench.Get, "us", gets, sizes, "versions")
	r.add(bench.Put, "us", puts, sizes, "versions")
	return r.set(ctx, map[string]string{"versions_kept": "10"})
}

// auditRows measures gets, and queries for a page of one caller's rows, as the audit grows.
func (r *growth) auditRows(ctx context.Context) error {
	sizes := r.sizes(growthRows)
	var queries, gets []float64
	auditor, err := r.dial(ctx, auditor)
	if err != nil {
		return err
	}
	defer func() { _ = auditor.Close() }()
	who, err := r.whoIs(ctx, r.agents[0])
	if err != nil {
		return err
	}
	before, err := r.nodes[0].Metrics(ctx)
	if err != nil {
		return err
	}
	for i := range sizes { // in addition to the rows that exist already
		sizes[i] += int(before[mRows])
	}
	for _, size := range sizes {
		if err := r.fill(ctx, emptySecrets, growthStart, size); err != nil {
			return err
		}
		cost, err := r.query(ctx, auditor, who)
		if err != nil {
			return err
		}
		queries = append(queries, cost)
		if cost, err = r.cost(ctx, r.config(bench.Get, 64, bench.All)); err != nil {
			return err
		}
		gets = append(gets, cost)
	}
	r.add(bench.Get, "us", gets, sizes, "audit rows")
	r.add(fmt.Sprintf("audit query for %d rows", growthShown), "us", queries, sizes, "audit rows")
	return nil
}

func (r *growth) whoIs(ctx context.Context, cfg client.Config) (string, error) {
	cfg.Addrs = r.Addresses()
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return "", err
	}
	defer func() { _ = c.Close() }()
	who, err := c.WhoAmI(ctx)
	return who.GetSpiffeId(), err
}

// query is the nodes' CPU time for one page of a caller's rows.
func (r *growth) query(ctx context.Context, auditor *client.Client, caller string) (float64, error) {
	load := bench.Load{Workers: 8, Duration: r.duration, WarmUp: time.Second}
	rate, servers, err := load.DriveNodes(ctx, r.nodes, func(ctx context.Context, _ int) error {
		n := 0
		for _, err := range auditor.AuditQuery(ctx, &hexrv1.QueryRequest{Caller: caller, PageSize: growthShown}) {
			if err != nil {
				return err
			}
			if n++; n == growthShown {
				break
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	if servers == nil {
		return 0, fmt.Errorf("no audit query was answered: %v", rate.Errors)
	}
	return servers.CPU * 1000, nil
}
