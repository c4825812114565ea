package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
)

// leadIn is how long a cluster gets half its capacity before the load that is measured.
const leadIn = 2 * time.Second

type overloadOptions struct {
	cores    float64
	duration time.Duration
	bursts   int
	python   string
}

// overloadRun is a cluster whose nodes have little CPU, and its callers.
type overloadRun struct {
	overloadOptions
	program                     string
	cluster                     *cluster
	children                    sync.WaitGroup // processes that call the nodes
	busy, quiet, probes, status callLog
	capacity                    float64 // calls a second
}

// run measures a case on a new cluster, and returns the cells of its row from "capacity" on.
func (o overloadOptions) run(ctx context.Context, program string, of overloadCase) (_ string, err error) {
	const workers, measuredFor = 144, 7 * time.Second
	groups, err := openCPUGroups()
	if err != nil {
		return "", err
	}
	c, err := startWithDefaultLimits(ctx, program, nil)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, groups.close(), c.close()) }()
	r := &overloadRun{overloadOptions: o, program: program, cluster: c}
	calls, endCalls := context.WithCancel(ctx)
	defer r.awaitCalls()
	defer endCalls()
	if err := groups.limit(os.Getpid(), float64(runtime.NumCPU())); err != nil { // its children join that group
		return "", err
	}
	if err := r.connect(calls, of); err != nil {
		return "", err
	}
	before, err := c.term(ctx)
	if err = errors.Join(err, r.limitCPU(ctx, groups)); err != nil {
		return "", err
	}
	if r.capacity = r.busy.saturate(calls, workers, measuredFor); r.capacity == 0 {
		return "", errors.New("the cluster answered nothing: raise --cores")
	}
	cells, err := of.measure(calls, r)
	if err != nil {
		return "", err
	}
	endCalls()
	after, err := c.term(ctx)
	return fmt.Sprintf("%.0f | %s | %.0f", r.capacity, cells, after-before), err
}

// connect makes the callers, and lets the busy ones warm up the nodes. Their connections close when ctx ends.
func (r *overloadRun) connect(ctx context.Context, of overloadCase) (err error) {
	if of.name == brokerCase {
		err = r.connectBehindBroker(ctx, of)
	} else {
		err = r.connectTwoTenants(ctx, of)
	}
	if err != nil {
		return err
	}
	if r.probes.callers, r.status.callers, err = newObservers(r.cluster); err != nil {
		return err
	}
	r.busy.saturate(ctx, 144, time.Second/2)
	return sleep(ctx, settle)
}

func (r *overloadRun) connectTwoTenants(ctx context.Context, of overloadCase) (err error) {
	if r.busy.callers, err = r.newTenant(ctx, "busy", of.identities, of.caller); err != nil {
		return err
	}
	r.quiet.callers, err = r.newTenant(ctx, "quiet", 3, sessionGetter)
	return err
}

func (r *overloadRun) connectBehindBroker(ctx context.Context, of overloadCase) error {
	if err := r.startBroker(ctx); err != nil {
		return err
	}
	agents, err := r.newTenant(ctx, "busy", 1+of.identities, of.caller)
	if err == nil {
		r.quiet.callers, r.busy.callers = agents[:1], agents[1:]
	}
	return err
}

func (r *overloadRun) limitCPU(ctx context.Context, groups *cpuGroups) (err error) {
	for _, n := range r.cluster.Nodes(ctx) {
		err = errors.Join(err, groups.limit(n.PID, r.cores))
	}
	return err
}

func (r *overloadRun) awaitCalls() {
	for _, l := range []*callLog{&r.busy, &r.quiet, &r.probes, &r.status} {
		l.running.Wait()
	}
	r.children.Wait()
}

// load offers a multiple of the capacity, and then half the capacity until the cluster has recovered.
func (r *overloadRun) load(ctx context.Context, timesCapacity float64) (string, error) {
	const lastPart = 15 * time.Second
	r.busy.offer(ctx, r.capacity/2, leadIn)

	var offering sync.WaitGroup
	recovered := make(chan struct{})
	began := time.Now()
	offering.Go(func() { r.quiet.offerUntil(ctx, 3, recovered) })
	offering.Go(func() { r.probes.offerUntil(ctx, 1, recovered) })
	offering.Go(func() { r.status.offerUntil(ctx, 0.5, recovered) })
	r.busy.offer(ctx, timesCapacity*r.capacity, r.duration)
	eased := time.Now()
	offering.Go(func() { r.busy.offerUntil(ctx, r.capacity/2, recovered) })
	recovery := r.awaitRecovery(ctx, eased)
	close(recovered)
	offering.Wait()
	r.quiet.printFailures("the quiet caller", began)
	r.probes.printFailures("a probe", began)
	r.status.printFailures("a status", began)

	return fmt.Sprintf("%s | %s | %s | %s | %s | %s | %s",
		r.share(r.busy.rate(began, eased)), r.share(r.busy.rate(eased.Add(-min(lastPart, r.duration)), eased)), recovery,
		r.busy.failuresSince(began), r.quiet.failuresSince(began), r.probes.failuresSince(began), r.status.failuresSince(began)), ctx.Err()
}

func (r *overloadRun) share(perSecond float64) string {
	return fmt.Sprintf("%.0f %%", 100*perSecond/r.capacity)
}

// awaitRecovery waits until four seconds in a row were healthy, and says when the first of them began.
func (r *overloadRun) awaitRecovery(ctx context.Context, eased time.Time) string {
	const streak, limit = 4, 40
	for second, first := 0, 0; first <= limit; second++ {
		if second-first == streak {
			return fmt.Sprintf("%d s", first)
		}
		if !r.busy.awaitHealthy(ctx, eased.Add(time.Duration(second)*time.Second)) {
			first = second + 1
		}
	}
	return fmt.Sprintf("over %d s", limit)
}

func (r *overloadRun) pauseLeader(ctx context.Context, after, lasting time.Duration) error {
	nodes := r.cluster.Nodes(ctx)
	i := slices.IndexFunc(nodes, func(n dev.NodeInfo) bool { return n.Role == "leader" })
	if i < 0 {
		return errors.New("the cluster has no leader")
	}
	return errors.Join(sleep(ctx, after), r.cluster.signal(ctx, nodes[i].ID, "STOP"), sleep(ctx, lasting), r.cluster.resume(ctx, nodes[i].ID))
}

// term returns the highest raft term of any node.
func (c *cluster) term(ctx context.Context) (term float64, _ error) {
	for _, n := range c.nodes {
		sample, err := n.Metrics(ctx)
		if err != nil {
			return 0, err
		}
		term = max(term, sample["hexrd_raft_term"])
	}
	return term, nil
}
