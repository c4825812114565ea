package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// workload is one kind of client. Run is called once for each worker, and works until ctx ends.
type workload interface {
	Run(ctx context.Context, worker int, r *rand.Rand)
}

// Load is all the clients of a run.
type Load struct {
	Cluster  *arena.Cluster
	Recorder *history.Recorder
	Seed     uint64
	Names    []string // of workloads; empty: all
	Python   string   // an interpreter with the SDK; empty: none

	Left []string // workloads that were left out, and why

	sessions []*Session
	workers  []worker
}

type worker struct {
	w workload
	n int
}

// settings raise the cluster's limits for the workloads.
var settings = map[string]string{"versions_kept": "100", "rate_per_second": "5000", "rate_burst": "5000", "streams_max": "1024"}

// Prepare opens the sessions. The cluster must be healthy.
func (l *Load) Prepare(ctx context.Context) error {
	for _, n := range l.Names {
		if !slices.Contains(names(), n) {
			return fmt.Errorf("there is no workload %q: use %s", n, strings.Join(names(), ", "))
		}
	}
	op, err := l.Cluster.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	for name, value := range settings {
		if _, err := op.SetSetting(ctx, name, value); err != nil {
			return fmt.Errorf("set %s: %w", name, err)
		}
	}
	for _, name := range names() {
		if len(l.Names) > 0 && !slices.Contains(l.Names, name) {
			continue
		}
		if name == "python" {
			if err := pythonReady(ctx, l.Python); err != nil {
				l.Left = append(l.Left, "workload python: "+err.Error())
				continue
			}
		}
		if err := l.add(ctx, name); err != nil {
			return fmt.Errorf("prepare %s: %w", name, err)
		}
	}
	return nil
}

func names() []string {
	return []string{"register", "scope", "list", "versions", "late", "greedy", "python", "login", "watch", "rotation", "broker", "cap", "copy"}
}

func (l *Load) add(ctx context.Context, name string) error {
	callers := map[string][]string{
		"register": {"/agent/acme/register/main"}, "scope": scopeCallers, "list": {"/agent/acme/lister/main"}, "versions": {"/agent/acme/versions/main"},
		"late": {"/agent/acme/late/main"}, "greedy": {"/agent/acme/greedy/main", "/agent/acme/greedy/other"}, "login": {arena.LoginAgent},
		"watch": {watchedAgent}, "rotation": {watchedAgent}, "broker": {brokeredAgent, "/hexr/broker/acme/jepsen", "/hexr/provisioner/acme/keys"},
		"cap":  {"/hexr/broker/acme/capped", "/hexr/provisioner/acme/caps", brokeredAgent, "/agent/acme/brokered/other"},
		"copy": {copyAgent + "/main", "/hexr/operator/copies"},
	}
	var s []*Session
	for _, path := range callers[name] {
		one, err := Open(ctx, l.Cluster, l.Recorder, path)
		if err != nil {
			return err
		}
		s = append(s, one)
	}
	l.sessions = append(l.sessions, s...)
	switch name {
	case "register":
		l.employ(&Register{Session: s[0], Cluster: l.Cluster, Pause: 20 * time.Millisecond}, 5)
	case "scope":
		l.employ(&Scope{Sessions: s, Cluster: l.Cluster, Pause: 40 * time.Millisecond}, 3)
	case "list":
		l.employ(&Listing{Session: s[0], Cluster: l.Cluster, Pause: 60 * time.Millisecond}, 2)
	case "python":
		l.employ(&Python{Interpreter: l.Python, Cluster: l.Cluster, Recorder: l.Recorder}, 1)
	case "versions":
		l.employ(&Versioned{Session: s[0], Cluster: l.Cluster, Pause: 100 * time.Millisecond}, 3)
	case "login":
		return l.addLogin(ctx, s[0])
	case "watch":
		return l.addWatch(ctx, s[0])
	case "rotation":
		l.employ(&rotator{session: s[0]}, 3)
	case "copy":
		l.employ(&copier{agent: s[0], operator: s[1]}, 3)
	case "broker":
		return l.addBroker(ctx, s[0], s[1], s[2])
	case "cap":
		return l.addCap(ctx, s[0], s[1], s[2:])
	case "late":
		l.employ(&Late{Session: s[0], Cluster: l.Cluster, Pause: 100 * time.Millisecond}, 3)
	case "greedy":
		l.employ(&Greedy{Sessions: s, Cluster: l.Cluster, Pause: 5 * time.Millisecond}, 2)
	}
	return nil
}

func (l *Load) employ(w workload, workers int) {
	for range workers {
		l.workers = append(l.workers, worker{w, len(l.workers)})
	}
}

// Begin starts all workers. Once ctx has ended, call the returned function to wait for them and close their
// connections.
func (l *Load) Begin(ctx context.Context) func() {
	var wg sync.WaitGroup
	for _, w := range l.workers {
		wg.Go(func() { w.w.Run(ctx, w.n, rand.New(rand.NewPCG(l.Seed, uint64(w.n)+100))) })
	}
	return func() {
		wg.Wait()
		for _, s := range l.sessions {
			_ = s.Close()
		}
	}
}

// last is implemented by workloads that read again, at the end, what was written.
type last interface {
	Last(ctx context.Context, r *rand.Rand)
}

// Last reads again what was written. The workloads do so concurrently: they continue to write meanwhile, so each would
// otherwise have more to read than the one before, and less time.
func (l *Load) Last(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	done := map[workload]bool{}
	for _, w := range l.workers {
		if reader, ok := w.w.(last); ok && !done[w.w] {
			wg.Go(func() { reader.Last(ctx, rand.New(rand.NewPCG(l.Seed, uint64(w.n)+history.LastWorker))) })
		}
		done[w.w] = true
	}
}
