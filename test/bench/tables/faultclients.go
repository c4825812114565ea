package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

//go:embed faultworker.py
var pythonFaultWorker string

// faultClient is a process with one connected client, which waits for the order to run its workload.
type faultClient struct {
	*subprocess.Process
	workload string
	saw      bench.Rate // the workload's errors and its slowest call
}

func (c *faultClient) String() string { return c.Ready + " " + c.workload }

type faultClients []*faultClient

// startFaultClients connects a Go and a Python client for each workload. They share an identity, and so its secrets.
// Their environment has only that identity and the nodes' addresses, so all other settings are the defaults.
func (r *run) startFaultClients(ctx context.Context, python string, workloads ...string) (clients faultClients, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	agent := r.agents[0]
	agent.Addrs = r.Addresses()
	env := append([]string{"-i"}, identityEnv(agent)...)
	for _, command := range [][]string{{self, "fault-worker"}, {python, "-c", pythonFaultWorker}} {
		for _, workload := range workloads {
			p, err := subprocess.Start(ctx, "env", slices.Concat(env, command)...)
			if err != nil {
				clients.close()
				return nil, err
			}
			clients = append(clients, &faultClient{Process: p, workload: workload})
		}
	}
	return clients, nil
}

// call lets all clients run their workloads at the same time, and waits for them.
func (clients faultClients) call(say func(format string, args ...any)) error {
	errs := make([]error, len(clients))
	var running sync.WaitGroup
	for i, c := range clients {
		running.Go(func() {
			var err error
			if c.saw, err = c.Ask(subprocess.Order{Workload: c.workload}); err != nil {
				errs[i] = fmt.Errorf("%s: %w", c, err)
				return
			}
			say("  %s: the slowest call took %s; errors: %v", c, micro(c.saw.Latency.Max), c.saw.Errors)
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (clients faultClients) close() {
	for _, c := range clients {
		_ = c.Close()
	}
}
