//go:build compat

package convert_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// oldCluster is a cluster of 8f0e94c after kill -9.
type oldCluster struct {
	root       string
	n1, n2, n3 *node // n1 lags, and has the longest log
	state      map[string]string
	rows       []*hexrv1.AuditRow
	checkpoint string // file
}

func (c *oldCluster) keys() string { return c.n1.key + "," + c.n2.key + "," + c.n3.key }

// oldTempDir returns a directory in which 8f0e94c accepts puts. That version refuses them below 5 % of free space, however
// large the disk is, so a disk near that mark is replaced with memory.
func oldTempDir(t *testing.T) string {
	parent := os.TempDir()
	var disk unix.Statfs_t
	if unix.Statfs(parent, &disk) == nil && disk.Bavail < disk.Blocks/10 && unix.Access("/dev/shm", unix.W_OK) == nil {
		parent = "/dev/shm"
	}
	dir := must(os.MkdirTemp(parent, "hx")) // short, for sockets
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// runOldCluster gives n2 snapshots and a truncated log. n3 has no snapshot, so its store was never flushed, and a log in bolt.
func runOldCluster(t *testing.T, ca *testcluster.Authority) *oldCluster {
	root := oldTempDir(t)
	c := &oldCluster{root: root, n1: newNode(t, ca, root, "n1"), n2: newNode(t, ca, root, "n2"), n3: newNode(t, ca, root, "n3")}
	c.n1.startOld(t, "start", "--bootstrap")
	c.n2.startOld(t, "join", c.n1.addr, "--token-file", c.n1.invite(t, c.n2))
	c.n1.awaitVoters(t, 2)
	c.n3.startOld(t, "join", c.n1.addr, "--token-file", c.n1.invite(t, c.n3), "--log-store", "bolt")
	c.n1.awaitVoters(t, 3)
	c.n1.as(t, agent).put(t, "early", "", "on all nodes", nil)
	for _, n := range []*node{c.n1, c.n2, c.n3} {
		kill(n.process)
	}
	fork := *c.n2
	fork.dir = filepath.Join(oldTempDir(t), "n2")
	succeed(t, "cp", "-a", c.n2.dir, fork.dir)

	c.n2.startOld(t, "start", "--snapshot-entries", "100", "--trailing-entries", "70", "--snapshot-interval", "100ms")
	c.n3.startOld(t, "start")
	c.n2.awaitVoters(t, 3)
	c.raiseTerm(t, 10)
	fill(t, c.n2)
	testcluster.Until(t, "a snapshot", func() bool { return len(must(filepath.Glob(c.n2.dir+"/snapshots/*[0-9]"))) > 0 })
	c.state = dump(t, c.n2)
	c.checkpoint = filepath.Join(t.TempDir(), "checkpoint")
	signed := must(c.n2.as(t, operator).audit.Checkpoint(t.Context(), &hexrv1.CheckpointRequest{}))
	if err := os.WriteFile(c.checkpoint, []byte(signed.GetCheckpoint()), 0o600); err != nil {
		t.Fatal(err)
	}
	c.rows = auditRows(t, c.n2)
	end := c.n2.status(t)
	c.n2.as(t, "/agent/acme/late/main").put(t, "last", "", "just before the kill", nil)
	kill(c.n2.process)
	kill(c.n3.process)
	c.growStaleLog(t, &fork, end)
	return c
}

func (c *oldCluster) raiseTerm(t *testing.T, by uint64) {
	op, goal := c.n2.as(t, operator), c.n2.status(t).GetTerm()+by
	testcluster.Until(t, "elections", func() bool {
		s := must(op.Status(t.Context(), &hexrv1.StatusRequest{}))
		next := map[string]string{"n2": "n3", "n3": "n2"}[s.GetLeader()]
		if s.GetTerm() < goal && next != "" {
			_, _ = op.TransferLeadership(t.Context(), &hexrv1.TransferLeadershipRequest{NodeId: next})
		}
		return s.GetTerm() >= goal
	})
}

// growStaleLog gives n1 the log of a deposed leader: longer than the cluster's, but of an earlier term. A real leader has only
// half a second for that, so n1 runs with an early copy of n2 instead, which is then discarded.
func (c *oldCluster) growStaleLog(t *testing.T, fork *node, end *hexrv1.StatusResponse) {
	c.n1.startOld(t, "start")
	fork.startOld(t, "start")
	bot := c.n1.as(t, agent)
	for i := range end.GetLastIndex() + 50 {
		bot.put(t, "stale", "", fmt.Sprint(i), nil)
	}
	if s := c.n1.status(t); s.GetTerm() >= end.GetTerm() || s.GetLastIndex() <= end.GetLastIndex() {
		t.Fatalf("n1's log is not longer and older: %v, the cluster had %v", s, end)
	}
	kill(c.n1.process)
	kill(fork.process)
}
