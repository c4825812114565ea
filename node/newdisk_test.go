package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/node/raftlog"
)

// TestNewDiskStandsForNoElection: the first node's new disk has got the log up to where that node was the only voter, and
// hears no more of the leader. If it elected itself, it would cut the others' logs back to its own.
func TestNewDiskStandsForNoElection(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	dir, early := filepath.Join(g.dir, "n1"), filepath.Join(g.dir, "early")
	g.start("n1", true, false)
	for _, id := range []string{"n2", "n3"} {
		g.start(id, false, true)
		g.admit(id)
	}
	g.stop("n1")
	copyDir(t, dir, early)
	g.start("n1", false, false)
	for _, id := range []string{"n2", "n3"} {
		g.promote(id)
	}
	g.must(g.put(g.leader(), "acknowledged"))
	g.joinedAfter = g.leader().Store().State().Index
	g.stop("n1")
	g.changed("remove the old disk", func(leader *Node) error { return leader.RemoveServer(t.Context(), "n1") })

	g.must(errors.Join(os.RemoveAll(dir), os.Rename(early, dir)))
	log, err := raftlog.Open(filepath.Join(dir, raftDir), raftlog.Config{Keys: g.keys})
	g.must(err)
	g.must(errors.Join(log.SetTerm(g.leader().Report().Term), log.Close())) // it has heard the leader
	n := g.start("n1", false, true)
	select {
	case <-n.leaderChanged.Next():
	case <-time.After(5 * n.cfg.Timers.Heartbeat): // raft waits for two at most
	}
	if n.Leads() {
		t.Fatal("it has elected itself")
	}
	if (&failover{members: n.members}).rank("n2") >= 0 {
		t.Error("it would stand when a leader's process ends")
	}

	g.changed("add the new disk", func(leader *Node) error { return leader.AddNonvoter(t.Context(), "n1", g.addrs["n1"]) })
	g.agree()
	g.until("raft's usual timers", func() bool { return n.raft.Load().ReloadableConfig().HeartbeatTimeout == n.cfg.Timers.Heartbeat })
}
