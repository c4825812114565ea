package system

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

// TestReplacedNode: a machine with an empty disk is to take the place of n2. It is refused while the old machine answers, since the
// quorum might need that one. Then the old machine hangs, with open connections and a valid SVID, and the same token works. The old
// one ends when it wakes up, and never comes back in. The new one starts again, whatever the others knew of the old disk.
func TestReplacedNode(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	ctx, op, agent := t.Context(), c.Client("/hexr/operator/ann"), c.Client("acme/bot", memberAddress(t, c, "n1"), memberAddress(t, c, "n3"))
	if _, err := agent.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	w, err := c.Serve(ctx, "/hexr/node/n2")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	token, err := op.ReplaceToken(ctx, "n2", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	dir, addr := t.TempDir(), testcluster.FreeAddress(t)
	file := filepath.Join(dir, "token")
	if err := os.WriteFile(file, []byte(token.GetToken()), 0o600); err != nil {
		t.Fatal(err)
	}
	isRefused := func(log string) bool { return strings.Contains(log, "a member with this ID already exists") }
	votes := func(string) bool {
		m := memberOf(t, op, "n2")
		return m.GetAddress() == addr && m.GetState() == "follower" && m.GetSuffrage() == "voter"
	}
	startUntil := func(what string, done func(log string) bool) (stop func()) {
		cmd, out := withSocket(t, ctx, w, "start", "--join", strings.Join(c.Addresses(), ","), "--token-file", file,
			"--data-dir", filepath.Join(dir, "data"), "--unseal", "file:"+filepath.Join(dir, "key"), "--bind", addr,
			"--admin-socket", filepath.Join(c.Dir, "new.sock"))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, what, func() bool {
			if strings.Contains(out.String(), "hexrd: ") {
				t.Fatal(out)
			}
			return done(out.String())
		})
		return func() {
			_ = cmd.Process.Signal(syscall.SIGTERM)
			if err := cmd.Wait(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		}
	}
	startUntil("the new n2 to be refused", isRefused)()
	signalNodes(t, c, "STOP", "n2")
	stop := startUntil("the new n2 to vote", votes)
	signalNodes(t, c, "CONT", "n2")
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
	defer startUntil("the new n2 to vote again", votes)()
	signalNodes(t, c, "KILL", "n3") // now the quorum needs the new n2
	if s, err := agent.Get(ctx, "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
	startNodes(t, c, "n3")
}

// TestCrashAfterAReplacement: all machines crash soon after n2 got a new disk, and n1 stays down.
// n3 must remember the new disk without a leader, or the two can't elect one.
func TestCrashAfterAReplacement(t *testing.T) {
	testcluster.Long(t)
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
