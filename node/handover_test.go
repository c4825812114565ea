package node

import (
	"errors"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestTransferToWhoIsDown: the leader says so, as often as it is asked, and goes on leading.
func TestTransferToWhoIsDown(t *testing.T) {
	testpace.Costly(t)
	// Not parallel: the last transfer must take less than handOverTimeout.
	g := three(t, Limits{})
	leader, away := g.leader(), g.follower().cfg.ID
	g.stop(away)
	g.must(g.put(leader, "k")) // which that node lacks
	for range 3 {
		if err := leader.Transfer(t.Context(), away); !errors.Is(err, errNotHandedOver) {
			t.Fatalf("a transfer to a node that is down: %v", err)
		}
	}
	g.must(g.put(leader, "k2"))
	if err := leader.Transfer(t.Context(), ""); err != nil { // to the one that is there
		t.Errorf("a transfer to whoever answers: %v", err)
	}
	g.must(g.put(leader, "k3"))
}

// TestSuccessorDies: nothing that the leader sends reaches a node, from the moment that it
// has said where it stands. The leader goes on, and does not wait for that node's answer.
func TestSuccessorDies(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t).steady()
	leader, dies := g.leader(), g.follower()
	g.must(g.put(leader, "k"))
	g.until("the successor to have all", func() bool { return dies.Status().LastIndex == leader.Status().LastIndex })
	g.mu.Lock()
	g.loses = func(from, addr string) bool { return from == leader.cfg.ID && addr == dies.cfg.Address }
	g.mu.Unlock()
	if err := leader.Transfer(t.Context(), dies.cfg.ID); !errors.Is(err, errNotHandedOver) {
		t.Fatalf("a transfer to a node that died: %v", err)
	}
	g.must(g.put(leader, "k2"))
}
