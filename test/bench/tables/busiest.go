package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"

	"github.com/prometheus/procfs"
)

const busiestCallers = 33

// compareBusiest measures the gets for each CPU second of the busiest node, which bounds a cluster whose nodes have a machine each.
// hexrd's callers are spread over its nodes. Vault's all call its leader, since a standby would only forward them.
func (r *run) compareBusiest(ctx context.Context, ours, theirs kvClient, vault *vaultCluster) error {
	var (
		spread             []kvClient
		ourPIDs, theirPIDs []int
	)
	for _, n := range r.Nodes(ctx) {
		spread, ourPIDs = append(spread, kvClient{ours.transport, n.Address, ours.token}), append(ourPIDs, n.PID)
	}
	for _, p := range vault.processes {
		theirPIDs = append(theirPIDs, p.PID())
	}
	return r.alternate(ctx, r.getsPerCPUSecond("hexrd busiest", spread, ourPIDs), r.getsPerCPUSecond("Vault busiest", []kvClient{theirs}, theirPIDs))
}

// getsPerCPUSecond counts the gets itself, because the CPU time includes the warm-up.
func (r *run) getsPerCPUSecond(name string, nodes []kvClient, pids []int) step {
	return func(ctx context.Context) error {
		var gets atomic.Int64
		load := r.drive(name+" rate", busiestCallers, func(ctx context.Context, caller int) error {
			err := nodes[caller%len(nodes)].get(ctx, rand.IntN(kvSecrets))
			if err == nil {
				gets.Add(1)
			}
			return err
		})
		before, beforeErr := cpuSeconds(pids)
		loadErr := load(ctx)
		after, afterErr := cpuSeconds(pids)
		if err := errors.Join(beforeErr, loadErr, afterErr); err != nil {
			return err
		}
		busiest := 0.0
		for i := range pids {
			busiest = max(busiest, after[i]-before[i])
		}
		r.see(name, float64(gets.Load())/busiest)
		return nil
	}
}

// cpuSeconds returns each process's user and system time.
func cpuSeconds(pids []int) (seconds []float64, _ error) {
	for _, pid := range pids {
		p, err := procfs.NewProc(pid)
		if err != nil {
			return nil, err
		}
		stat, err := p.Stat()
		if err != nil {
			return nil, err
		}
		seconds = append(seconds, stat.CPUTime())
	}
	return seconds, nil
}

func (r *run) busiestRow() row {
	ours := row{Name: "gets for each CPU second of the busiest node, 33 callers", Value: median(r.seen["hexrd busiest"])}
	return ours.against("Vault: "+number(median(r.seen["Vault busiest"])), r.ratios("hexrd busiest", "Vault busiest")...)
}
