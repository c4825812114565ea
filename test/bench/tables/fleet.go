package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

const (
	workersTenant  = "acme"
	workerID       = "/agent/acme/bot/main"
	otherTenants   = 50
	fleetProcesses = 4
	fleetTick      = 5 * time.Second
	readyFor       = 10 * time.Second // between the restarts of a roll; the chart waits twice as long
	afterKill      = time.Minute
	faultLasts     = 25 * time.Second // a hang or an outage
	lateStart      = 30 * time.Second // after the last client has started, all must watch within this time
	slowRead       = 2 * time.Second
	settledFor     = 20 * time.Second // without a failed or slow read; longer than a call's timeout
	calmP99        = 100 * time.Millisecond
	mConnections   = `hexrd_connections{pool="tenants"}`
)

var errOverloaded = errors.New("the fleet overloads this machine: choose a smaller one with --workers and --agents, which make takes in FLAGS")

// fleet measures what many watching clients see of a cold start, a rolling restart, a hung node, an outage of all nodes, a lost
// node and a rotation.
type fleet struct {
	*fleetNodes
	load            fleetLoad
	command         string
	workers, agents int
	every, ramp     time.Duration

	cold, roll, hang, outage, back, kill, rotation period
	longestStop                                    time.Duration
	mostMemory                                     float64
}

func newFleetCommand() *cobra.Command {
	var (
		o       options
		f       fleet
		section string
	)
	cmd := &cobra.Command{
		Use: "fleet", Short: "Restart, pause and kill nodes under thousands of watching clients, on default settings", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if f.fleetNodes, err = startFleetNodes(cmd.Context(), o.hexrd); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, f.close()) }()
			defer f.load.close()
			if err := f.measureAll(cmd.Context()); err != nil {
				return err
			}
			return o.write(report{section: section, rows: f.rows(), text: fmt.Sprintf(
				"%s. %d workers read every %s, beside %d other agents.", machineName(), f.workers, f.every, f.agents)})
		},
	}
	o.add(cmd, 0)
	flags := cmd.Flags()
	flags.StringVar(&f.command, "replicas", "bin/bench-replicas", "the command that runs clients")
	flags.StringVar(&section, "section", "fleet", "of the page")
	flags.IntVar(&f.workers, "workers", 800, "replicas of one agent")
	flags.IntVar(&f.agents, "agents", 2000, "other agents, which read a twentieth as often")
	flags.DurationVar(&f.every, "every", time.Second, "between a worker's reads")
	flags.DurationVar(&f.ramp, "ramp", 30*time.Second, "in which the other agents start, after a third of that time")
	return cmd
}

func (f *fleet) measureAll(ctx context.Context) error {
	replicas, err := f.prepare(ctx)
	if err != nil {
		return err
	}
	for _, step := range []struct {
		name   string
		period *period
		run    func(context.Context) error
	}{
		{"cold start", &f.cold, func(ctx context.Context) error { return f.coldStart(ctx, replicas) }},
		{"rolling restart", &f.roll, f.rollingRestart},
		{"hung node", &f.hang, f.pauseFullest},
		{"outage", &f.outage, f.killAll},
		{"return of all nodes", &f.back, f.startAll},
		{"kill", &f.kill, f.killFullest},
		{"rotation", &f.rotation, f.rotate},
	} {
		log.Print(step.name)
		step.period.from = time.Now()
		if err := step.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		step.period.to = time.Now()
	}
	return nil
}

// prepare writes the secrets, and returns the replicas of each process.
func (f *fleet) prepare(ctx context.Context) ([][]replica, error) {
	worker, err := f.issue(workerID)
	err = errors.Join(err, f.put(ctx, workersTenant))
	for i := 0; i < otherTenants && err == nil; i++ {
		err = f.put(ctx, fmt.Sprint("t", i))
	}
	byProcess := make([][]replica, min(fleetProcesses, f.workers+f.agents))
	for i := 0; i < f.workers+f.agents && err == nil; i++ {
		r := replica{Cert: worker, Delay: rand.N(f.every), FirstReads: 10, Every: f.every, Watches: true}
		if i >= f.workers {
			r.Delay, r.FirstReads, r.Every = f.ramp/3+rand.N(f.ramp+1), 1, 20*f.every
			r.Cert, err = f.issue(fmt.Sprintf("/agent/t%d/a%d/main", i%otherTenants, i))
		}
		byProcess[i%fleetProcesses] = append(byProcess[i%fleetProcesses], r)
	}
	return byProcess, err
}

// coldStart returns when every client watches. A machine that cannot manage that would measure only itself.
func (f *fleet) coldStart(ctx context.Context, byProcess [][]replica) error {
	for _, replicas := range byProcess {
		if err := f.load.add(ctx, f.fleetNodes, f.command, replicas); err != nil {
			return err
		}
	}
	for end := time.Now().Add(f.ramp/3 + f.ramp + lateStart); time.Now().Before(end); {
		if err := f.observe(ctx, fleetTick); err != nil {
			return err
		}
		if len(f.load.events.of("watch").succeeded()) == f.workers+f.agents {
			return f.observe(ctx, fleetTick)
		}
	}
	return errOverloaded
}

func (f *fleet) rollingRestart(ctx context.Context) error {
	for i := range f.nodes {
		began := time.Now()
		if err := f.stop(i, syscall.SIGTERM); err != nil {
			return err
		}
		f.longestStop = max(f.longestStop, time.Since(began))
		if err := errors.Join(f.restart(ctx, i), f.observe(ctx, readyFor)); err != nil {
			return err
		}
	}
	return nil
}

func (f *fleet) fullest(ctx context.Context) int {
	open := f.metric(ctx, mConnections)
	return slices.Index(open, slices.Max(open))
}

func (f *fleet) pauseFullest(ctx context.Context) error {
	node := f.processes[f.fullest(ctx)].Process
	return errors.Join(node.Signal(syscall.SIGSTOP), f.observe(ctx, faultLasts), node.Signal(syscall.SIGCONT), f.settle(ctx))
}

func (f *fleet) killAll(ctx context.Context) error {
	return errors.Join(f.stop(0, syscall.SIGKILL), f.stop(1, syscall.SIGKILL), f.stop(2, syscall.SIGKILL), f.observe(ctx, faultLasts))
}

func (f *fleet) startAll(ctx context.Context) error {
	return errors.Join(f.start(ctx, 0), f.start(ctx, 1), f.start(ctx, 2), f.settle(ctx))
}

// settle returns when the fleet has recovered, so that the next phase measures only its own fault.
func (f *fleet) settle(ctx context.Context) error {
	for began := time.Now(); time.Since(began) < fleetWait; {
		if err := f.observe(ctx, fleetTick); err != nil {
			return err
		}
		if time.Since(began)-lastEnd(f.load.events.of("read").failedOrSlow(), began) >= settledFor {
			return nil
		}
	}
	return fmt.Errorf("no recovery after %s, so either the clients cannot recover, or %w", fleetWait, errOverloaded)
}

func (f *fleet) killFullest(ctx context.Context) error {
	return errors.Join(f.stop(f.fullest(ctx), syscall.SIGKILL), f.observe(ctx, afterKill))
}

func (f *fleet) rotate(ctx context.Context) error {
	if err := f.put(ctx, workersTenant); err != nil { // the table then shows that it reached nobody
		log.Print(err)
	}
	return f.observe(ctx, 3*fleetTick)
}

// observe lets the load run for that long, and prints its progress.
func (f *fleet) observe(ctx context.Context, d time.Duration) error {
	for end := time.Now().Add(d); time.Now().Before(end); {
		if err := sleep(ctx, fleetTick); err != nil {
			return err
		}
		latest, err := f.load.collect()
		if err != nil {
			return err
		}
		f.mostMemory = max(f.mostMemory, slices.Max(f.metric(ctx, "process_resident_memory_bytes")))
		reads := latest.of("read")
		log.Printf("%6d reads, p99 %s, slowest %s; connections %v, terms %v", len(reads), reads.percentile(99).Round(time.Millisecond),
			reads.percentile(100).Round(time.Millisecond), f.metric(ctx, mConnections), f.metric(ctx, "hexrd_raft_term"))
		if failed := latest.failed(); len(failed) > 0 {
			log.Printf("%6d errors, such as in a %s: %s", len(failed), failed[0].Kind, failed[0].Error)
		}
	}
	return nil
}
