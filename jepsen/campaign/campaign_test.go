package campaign

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/jepsen/lazyfs"
)

func TestMain(m *testing.M) {
	lazyfs.Main() // a run's disks are served by this program
	m.Run()
}

func TestPlanFollowsFromTheSeed(t *testing.T) {
	c := Config{Seed: 5, RunTime: time.Minute}
	if !reflect.DeepEqual(c.plan(3), c.plan(3)) {
		t.Error("a run is not the same again")
	}
	if c.plan(3).runSeed == c.plan(4).runSeed {
		t.Error("two runs have one seed")
	}
	pinned := c
	pinned.Nodes, pinned.Faults = 5, []string{"kill-one"}
	pinned.Old = "hexrd-old"
	if p := pinned.plan(3); !reflect.DeepEqual(p.Faults, []string{"kill-one", "upgrade"}) {
		t.Errorf("nothing upgrades: %v", p)
	}
	if p := pinned.plan(3); p.runSeed != c.plan(3).runSeed || p.Snapshots != c.plan(3).Snapshots || p.Nodes != 5 {
		t.Errorf("what is pinned changes the rest: %v", p)
	}
}

func TestValidate(t *testing.T) {
	good := Config{Out: "x", RunTime: 1, From: 1}
	if err := good.Validate(); err != nil {
		t.Error(err)
	}
	for _, bad := range []func(*Config){
		func(c *Config) { c.Out = "" }, func(c *Config) { c.RunTime = 0 }, func(c *Config) { c.Nodes = 2 },
		func(c *Config) { c.From = 0 },
		func(c *Config) { c.Faults = []string{"upgrade-one"} },
	} {
		c := good
		bad(&c)
		if c.Validate() == nil {
			t.Errorf("%+v is taken", c)
		}
	}
}

func TestReplayCommand(t *testing.T) {
	c := Config{Seed: 5, Args: []string{"-nodes", "5", "-runs", "9"}}
	if got, want := c.replay(7), "go run ./jepsen -nodes 5 -runs 9 -seed 5 -from 7 -runs 1"; got != want {
		t.Error(got)
	}
}

// TestRunOnLoopback does a whole run without namespaces. It must name the faults that it leaves out, find nothing, and
// write a report.
func TestRunOnLoopback(t *testing.T) {
	testcluster.Long(t)
	program := testcluster.Program(t)
	out := t.TempDir()
	var said bytes.Buffer
	err := Run(t.Context(), Config{
		Out: out, Program: program, RunTime: 4 * time.Second, Seed: 1, From: 2, Runs: 1, Nodes: 3,
		Faults: []string{"kill-one", "halves"}, Loopback: true, Progress: &said,
	})
	if err != nil || !strings.Contains(said.String(), "left out: halves") || !strings.Contains(said.String(), "left out: workload python") {
		t.Errorf("%v\n%s", err, said.String())
	}
	if _, err := os.Stat(filepath.Join(out, "run-1-2", "report.html")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(out, "run-1-2", "cluster")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the nodes of a run that found nothing were kept: %v", err)
	}
}

func TestAvailabilityContinuesAfterAFailure(t *testing.T) {
	var said bytes.Buffer
	out := t.TempDir()
	err := Run(t.Context(), Config{
		Out: out, Program: filepath.Join(out, "missing"), RunTime: time.Second, From: 1, Loopback: true,
		Availability: []string{"*-kill"}, Progress: &said,
	})
	if err == nil || errors.Is(err, ErrFound) || strings.Count(said.String(), "could not run") != 2 {
		t.Errorf("%v\n%s", err, said.String())
	}
}

// TestInterrupted checks that an interrupted run reports no violation.
func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := Run(ctx, Config{Out: t.TempDir(), Program: "/bin/false", RunTime: time.Second, From: 1, Runs: 1, Loopback: true})
	if err == nil || errors.Is(err, ErrFound) {
		t.Error(err)
	}
}
