package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// cloneOfN3 pauses n3, and copies its files as a snapshot of its virtual machine would. start runs the copy.
func cloneOfN3(t *testing.T, c *testcluster.Processes) (start func(flags ...string) (*exec.Cmd, *testcluster.Buffer)) {
	t.Helper()
	signalNodes(t, c, "STOP", "n3")
	own, data := filepath.Join(c.Dir, "nodes", "n3"), filepath.Join(c.Dir, "clone")
	if err := os.CopyFS(data, os.DirFS(filepath.Join(own, "data"))); err != nil {
		t.Fatal(err)
	}
	w, err := c.Serve(t.Context(), "/hexr/node/n3")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	return func(flags ...string) (*exec.Cmd, *testcluster.Buffer) {
		cmd, out := withSocket(t, t.Context(), w, append([]string{
			"start", "--data-dir", data, "--unseal", "file:" + filepath.Join(own, "wrapper.key"), "--admin-socket", filepath.Join(c.Dir, "clone.sock"),
		}, flags...)...)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return cmd, out
	}
}

// TestCloneOfARunningNode: the copy exits, whether it advertises the original's address or one of its own.
func TestCloneOfARunningNode(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startCluster(t)
	op := c.Client("/hexr/operator/ann")
	original, other := memberOf(t, op, "n3").GetAddress(), testcluster.FreeAddress(t)
	start := cloneOfN3(t, c)
	signalNodes(t, c, "CONT", "n3")
	for _, advertise := range []string{original, other} {
		cmd, out := start("--bind", other, "--advertise", advertise)
		testcluster.Until(t, "the copy to be refused", func() bool {
			if strings.Contains(out.String(), "node runs") {
				t.Fatal("the copy runs")
			}
			return strings.Contains(out.String(), "another copy of this node is running at "+original)
		})
		if cmd.Wait() == nil {
			t.Error("the copy exits with 0")
		}
	}
	if m := memberOf(t, op, "n3"); m.GetAddress() != original {
		t.Errorf("n3 is %v", m)
	}
}

// TestCloneThatLeads: a copy with the original's address wins an election while the original is paused. Once that answers again,
// the followers would forward every call to it, and it could form a quorum without the copy's writes.
func TestCloneThatLeads(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	op := c.Client("/hexr/operator/ann")
	original, other := memberOf(t, op, "n3").GetAddress(), testcluster.FreeAddress(t)
	signalNodes(t, c, "KILL", "n1") // so only the copy can win
	testcluster.Until(t, "n3 to lead, so that no log is longer", func() bool {
		_, _ = op.TransferLeadership(t.Context(), "n3")
		return memberOf(t, op, "n3").GetState() == "leader"
	})
	clone, out := cloneOfN3(t, c)("--bind", other, "--advertise", original, "--log-level", "debug")
	testcluster.Until(t, "the copy to pass the checks of its start", func() bool {
		return strings.Contains(out.String(), "the leader has this node's address")
	})
	agent := c.Client("acme/bot", other)
	testcluster.Until(t, "a put through the copy", func() bool {
		_, err := agent.Put(t.Context(), "k", []byte("new"), client.PutOptions{})
		return err == nil
	})
	signalNodes(t, c, "CONT", "n3")
	testcluster.Until(t, "the copy to stop", func() bool {
		return strings.Contains(out.String(), "another copy of this node is running at "+original)
	})
	if clone.Wait() == nil {
		t.Error("the copy exits with 0")
	}
	agent = c.Client("acme/bot", original)
	testcluster.Until(t, "the original and n2 to serve the write", func() bool {
		s, err := agent.Get(t.Context(), "k")
		return err == nil && s.Text() == "new"
	})
}

// TestCloneOfAPausedNode: the copy takes n3's seat, and stores a write with n1. The original and n2, which both lack that write,
// must not form a quorum. n2 was killed, so it knows of the move only from its log.
func TestCloneOfAPausedNode(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	n1 := memberOf(t, c.Client("/hexr/operator/ann"), "n1").GetAddress()
	op, agent := c.Client("/hexr/operator/ann", n1), c.Client("acme/bot", n1)
	put := func(value string) {
		testcluster.Until(t, "a put", func() bool {
			_, err := agent.Put(t.Context(), "k", []byte(value), client.PutOptions{})
			return err == nil
		})
	}
	put("old")
	addr := testcluster.FreeAddress(t)
	clone, _ := cloneOfN3(t, c)("--bind", addr)
	testcluster.Until(t, "the copy to take the seat", func() bool { return memberOf(t, op, "n3").GetAddress() == addr })
	signalNodes(t, c, "KILL", "n2")
	put("new")
	_, _ = clone.Process.Kill(), clone.Wait()
	signalNodes(t, c, "KILL", "n1")

	signalNodes(t, c, "CONT", "n3")
	ready := make(chan error, 1)
	go func() {
		_, err := c.StartNode(t.Context(), "n2")
		ready <- err
	}()
	testcluster.Until(t, "the original to stop", func() bool {
		if len(ready) > 0 {
			t.Fatalf("n2 and the original have a quorum, unless n2 failed to start: %v", <-ready)
		}
		log, _ := os.ReadFile(filepath.Join(c.Dir, "nodes", "n3", "node.log"))
		return strings.Contains(string(log), "a copy of this node's disk has taken its place")
	})
	startNodes(t, c, "n1")
	if err := <-ready; err != nil {
		t.Fatal(err)
	}
	if s, err := agent.Get(t.Context(), "k"); err != nil || s.Text() != "new" {
		t.Fatalf("the write is lost: %v", err)
	}
}
