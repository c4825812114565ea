package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// machine is a new machine with an empty disk, and a token to take a member's place.
type machine struct {
	t        *testing.T
	op       *client.Client
	id, addr string
	// startUntil starts its node, and returns once ready accepts what the node has logged.
	startUntil func(what string, ready func(log string) bool) (stop func())
}

func newMachine(t *testing.T, c *testcluster.Processes, op *client.Client, id string) machine {
	t.Helper()
	w, err := c.Serve(t.Context(), "/hexr/node/"+id)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	token, err := op.ReplaceToken(t.Context(), id, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	dir, addr := t.TempDir(), testcluster.FreeAddress(t)
	file := filepath.Join(dir, "token")
	if err := os.WriteFile(file, []byte(token.GetToken()), 0o600); err != nil {
		t.Fatal(err)
	}
	return machine{t, op, id, addr, func(what string, ready func(string) bool) func() {
		cmd, out := withSocket(t, t.Context(), w, "start", "--join", strings.Join(c.Addresses(), ","), "--token-file", file,
			"--data-dir", filepath.Join(dir, "data"), "--unseal", "file:"+filepath.Join(dir, "key"), "--bind", addr,
			"--admin-socket", filepath.Join(c.Dir, "new.sock"))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, what, func() bool {
			if strings.Contains(out.String(), "hexrd: ") {
				t.Fatal(out)
			}
			return ready(out.String())
		})
		return func() {
			_ = cmd.Process.Signal(syscall.SIGTERM)
			if err := cmd.Wait(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		}
	}}
}

func (m machine) votes(string) bool {
	member := memberOf(m.t, m.op, m.id)
	return member.GetAddress() == m.addr && member.GetState() == "follower" && member.GetSuffrage() == "voter"
}

// TestReplacementKeepsTheQuorum: n3 is down, so the cluster needs the old n2. A new machine takes n2's place only
// once n3 is back, and its token is still good then.
func TestReplacementKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	op := c.Client("/hexr/operator/ann", memberAddress(t, c, "n1"))
	n2 := newMachine(t, c, op, "n2")
	signalNodes(t, c, "KILL", "n3")
	n2.startUntil("the join to be refused", func(log string) bool { return strings.Contains(log, "without n2 the cluster would stop") })()
	if _, err := c.Client("acme/bot", memberAddress(t, c, "n2")).Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal("through the old n2:", err)
	}
	startNodes(t, c, "n3")
	n2.startUntil("the new n2 to vote", n2.votes)()
}

// TestReplacedNode: a machine with an empty disk takes the place of n2, while the old machine still
// runs, with open connections and a valid SVID. The old one ends, and never comes back in. The new
// one starts again, whatever the others knew of the old disk.
func TestReplacedNode(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	ctx, op, agent := t.Context(), c.Client("/hexr/operator/ann"), c.Client("acme/bot", memberAddress(t, c, "n1"), memberAddress(t, c, "n3"))
	if _, err := agent.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	n2 := newMachine(t, c, op, "n2")
	stop := n2.startUntil("the new n2 to vote", n2.votes)
	testcluster.Until(t, "the old n2 to end", func() bool {
		for _, n := range c.Nodes(ctx) {
			if n.ID == "n2" {
				return n.State == "exited"
			}
		}
		return false
	})
	if _, err := c.StartNode(ctx, "n2"); err == nil {
		t.Error("the old n2 is healthy again")
	}
	log, err := os.ReadFile(filepath.Join(c.Dir, "nodes", "n2", "node.log"))
	if err != nil || !bytes.Contains(log, []byte("this node was removed from its cluster")) {
		t.Errorf("the old n2 does not say why it ended: %v", err)
	}
	stop()
	defer n2.startUntil("the new n2 to vote", n2.votes)()
	signalNodes(t, c, "KILL", "n3") // now the quorum needs the new n2
	if s, err := agent.Get(ctx, "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
	startNodes(t, c, "n3")
}

// TestCrashAfterAReplacement: all machines crash soon after n2 got a new disk, and n1 stays down.
// n3 must remember the new disk without a leader, or the two can't elect one.
func TestCrashAfterAReplacement(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	ctx, op := t.Context(), c.Client("/hexr/operator/ann")
	signalNodes(t, c, "TERM", "n3") // it writes to its disk what it knows of the old n2
	startNodes(t, c, "n3")
	signalNodes(t, c, "KILL", "n2")
	loseDisk(t, c, "n2")
	replaceToken(t, c, op, "n2")
	startNodes(t, c, "n2")
	testcluster.Until(t, "three voters", func() bool {
		m, err := op.Members(ctx)
		return err == nil && m.GetFailuresBorne() == 1
	})
	agent := c.Client("acme/bot", memberAddress(t, c, "n3"))
	if _, err := agent.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Client("/hexr/operator/ann", memberAddress(t, c, "n3")).KeysStatus(ctx); err != nil { // n3 answers once it has applied the log
		t.Fatal(err)
	}
	signalNodes(t, c, "KILL", "n1", "n2", "n3")
	startNodes(t, c, "n2", "n3")
	if s, err := agent.Get(ctx, "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
}

func signalNodes(t *testing.T, c *testcluster.Processes, signal string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		if _, err := c.Signal(t.Context(), id, signal); err != nil {
			t.Fatal(err)
		}
	}
}

// startNodes starts nodes at the same time, since each may need the others to become healthy.
func startNodes(t *testing.T, c *testcluster.Processes, ids ...string) {
	t.Helper()
	var started sync.WaitGroup
	for _, id := range ids {
		started.Go(func() {
			if _, err := c.StartNode(t.Context(), id); err != nil {
				t.Error(err)
			}
		})
	}
	if started.Wait(); t.Failed() {
		t.FailNow()
	}
}
