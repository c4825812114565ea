package node

import (
	"context"
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/refusal"
)

// TestCatchUp: a leader decides about members with all that was committed before in its
// store; a follower refuses to.
func TestCatchUp(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.steady()
	leader := g.leader()
	for range 10 {
		go func() { _ = g.put(leader, "k") }()
		committed := lastCommand(t, leader)
		if err := leader.CatchUp(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i := leader.Store().State().Index + 1; i <= committed; i++ { // raft's own entries are in no store
			var entry raft.Log
			if err := leader.raftLog.GetLog(i, &entry); err != nil || entry.Type == raft.LogCommand {
				t.Errorf("it has caught up before entry %d, while %d was committed: %v", i, committed, err)
			}
		}
	}
	for _, n := range g.nodes {
		if n != leader {
			if err := n.CatchUp(t.Context()); !errors.Is(err, refusal.NoLeader) {
				t.Errorf("a follower: %v", err)
			}
		}
	}
}

// lastCommand is the index of the last committed entry that the store applies: raft has
// others.
func lastCommand(t *testing.T, n *Node) uint64 {
	t.Helper()
	for i := n.raft.Load().CommitIndex(); i > 0; i-- {
		var entry raft.Log
		if err := n.raftLog.GetLog(i, &entry); err != nil {
			t.Fatal(err)
		}
		if entry.Type == raft.LogCommand {
			return i
		}
	}
	return 0
}

// TestLatePromotion: a member is removed while the leader is about to promote it.
func TestLatePromotion(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.start("n1", true, false)
	g.start("n2", false, true)
	g.admit("n2")
	seen := g.leader().Store().State().Configuration.GetIndex()
	g.changed("remove n2", func(leader *Node) error { return leader.RemoveServer(t.Context(), "n2") })
	if err := g.node("n1").AddVoter(t.Context(), "n2", g.addrs["n2"], seen); err == nil || len(g.node("n1").Servers()) != 1 {
		t.Errorf("%v: raft has %v", err, g.node("n1").Servers())
	}
}

// TestRepeatedChangeWaitsForTheCommit: raft's configuration shows a change before it is committed.
func TestRepeatedChangeWaitsForTheCommit(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(context.Context, *Node) error{
		"a removal":    func(ctx context.Context, n *Node) error { return n.RemoveServer(ctx, "n3") },
		"a new member": func(ctx context.Context, n *Node) error { return n.addNonvoter(ctx, "n4", "n4.test:7443") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newSickGroup(t, 3)
			n1, heal := g.node("n1"), g.lockDisks("n2", "n3")
			first := inBackground(func() error { return change(t.Context(), n1) })
			g.until("the change to enter the log", func() bool { return len(n1.Servers()) != 3 })
			if briefly(t, func(ctx context.Context) error { return change(ctx, n1) }) == nil {
				t.Error("the second call succeeded before the change was committed")
			}
			heal()
			g.must(change(t.Context(), n1))
			if servers := n1.Store().State().Configuration.GetServers(); len(servers) == 3 {
				t.Errorf("the store still has %v", servers)
			}
			g.must(<-first)
		})
	}
}
