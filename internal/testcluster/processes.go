package testcluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// Processes is a cluster whose nodes are processes, which can be killed.
type Processes struct {
	*dev.Cluster
	Dir string

	t testing.TB
}

// StartProcesses starts the nodes of a configuration. An empty directory is one of the
// test's. When the test fails it shows the end of their logs, with the stacks of a node that did not start in time.
func StartProcesses(t testing.TB, cfg dev.Config) *Processes {
	t.Helper()
	if cfg.Dir == "" {
		cfg.Dir = t.TempDir()
	}
	cfg.Ports = ports
	p := &Processes{Dir: cfg.Dir, t: t}
	t.Cleanup(func() {
		if t.Failed() {
			p.showLogs()
		}
	})
	var err error
	if p.Cluster, err = dev.Start(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

func (p *Processes) showLogs() {
	files, _ := filepath.Glob(filepath.Join(p.Dir, "nodes", "*", "node.log"))
	for _, f := range files {
		data, _ := os.ReadFile(f)
		end := len(data)
		if stacks := bytes.LastIndex(data, []byte("the stacks of all goroutines")); stacks >= 0 {
			end = stacks
		}
		p.t.Logf("%s:\n%s", f, data[max(0, end-8000):])
	}
}

// Client has an identity (see dev.ParseID), and calls the nodes at some addresses; none: all.
func (p *Processes) Client(id string, addrs ...string) *client.Client {
	p.t.Helper()
	only := len(addrs) > 0
	if !only {
		addrs = p.Addresses()
	}
	w, err := p.Serve(p.t.Context(), id)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = w.Close() })
	return Dial(p.t, client.Config{Addrs: addrs, OnlyAddrs: only, Socket: w.Address(), Timeout: callTimeout, Retries: callRetries})
}
