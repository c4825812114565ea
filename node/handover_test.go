package node

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/vitals"
)

// TestTransferToWhoIsDown: the leader says so, as often as it is asked, and goes on leading.
func TestTransferToWhoIsDown(t *testing.T) {
	testpace.Costly(t)
	// Not parallel: the last transfer must take less than stepTimeout at each step.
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
	g.until("the successor to have all", func() bool { return dies.Report().LastIndex == leader.Report().LastIndex })
	g.mu.Lock()
	g.loses = func(from, addr string) bool { return from == leader.cfg.ID && addr == dies.cfg.Address }
	g.mu.Unlock()
	if err := leader.Transfer(t.Context(), dies.cfg.ID); !errors.Is(err, errNotHandedOver) {
		t.Fatalf("a transfer to a node that died: %v", err)
	}
	g.must(g.put(leader, "k2"))
}

// watchedPeers lets a test act each time that a hand-over has asked a voter, and change the answer.
type watchedPeers struct {
	Peers
	asked func(*vitals.Report)
}

func (p watchedPeers) Status(ctx context.Context, id, addr string) (*vitals.Report, error) {
	status, err := p.Peers.Status(ctx, id, addr)
	if err == nil {
		p.asked(status)
	}
	return status, err
}

func watchHandOver(n *Node, asked func(*vitals.Report)) *handover {
	h := *n.handover
	h.peers.Peers = watchedPeers{h.peers.Peers, asked}
	return &h
}

// briefly gives a call that must not succeed the time to do so.
func briefly(t *testing.T, call func(context.Context) error) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	return call(ctx)
}

// expectLeader waits until all voters follow one leader, and checks which one, and in which term.
func (g *group) expectLeader(id string, term uint64) {
	g.t.Helper()
	g.until("all voters to follow one leader", func() bool {
		n1, n2, n3 := g.node("n1").Report(), g.node("n2").Report(), g.node("n3").Report()
		return n1.Term >= term && n1.Leader != "" && n1.Leader == n2.Leader && n1.Leader == n3.Leader
	})
	g.must(g.get(g.node("n3"), "k"))
	if got := g.node("n3").Report(); got.Leader != id || got.Term != term {
		g.t.Errorf("%s leads in term %d, want %s in term %d", got.Leader, got.Term, id, term)
	}
}

// TestHandOverHoldsBackEveryAppend: the successor has just said that it has the whole log. It would lose its election if the log grew now.
func TestHandOverHoldsBackEveryAppend(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	n1 := g.node("n1")
	before, questions := n1.Report(), 0
	h := watchHandOver(n1, func(*vitals.Report) {
		if questions++; questions != 2 { // the first one comes before the pause
			return
		}
		for name, call := range map[string]func(context.Context) error{
			"a barrier":     n1.CatchUp,
			"a new member":  func(ctx context.Context) error { return n1.addNonvoter(ctx, "n4", "n4.test:7443") },
			"a promotion":   func(ctx context.Context) error { return n1.AddVoter(ctx, "n3", g.addrs["n3"], 0) },
			"a new address": func(ctx context.Context) error { return n1.UpdateAddress(ctx, "n3", g.addrs["n3"]) },
			"a removal":     func(ctx context.Context) error { return n1.RemoveServer(ctx, "n3") },
		} {
			if err := briefly(t, call); err == nil || n1.Report().LastIndex != before.LastIndex {
				t.Fatalf("%s entered the log during the hand-over: %v", name, err)
			}
		}
	})
	if err := h.Transfer(t.Context(), "n2"); err != nil {
		t.Log(err) // on a busy machine, the election may outlast the wait for it
	}
	g.expectLeader("n2", before.Term+1)
}

// TestFormerLeaderStartsNoElection: another transfer, to n2, finishes while this one waits for its successor.
func TestFormerLeaderStartsNoElection(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]error{"n3": refusal.NoLeader, "n2": refusal.NoLeader, "": nil} {
		t.Run("to "+target, func(t *testing.T) {
			t.Parallel()
			g := newSickGroup(t, 3)
			n1 := g.node("n1")
			term := n1.Report().Term
			other := sync.OnceFunc(func() {
				changed := n1.leaderChanged.Next()
				if err := n1.raft.Load().StartElection("n2", g.addrs["n2"]); err != nil {
					t.Error(err)
					return
				}
				<-changed
			})
			h := watchHandOver(n1, func(status *vitals.Report) {
				other()
				status.Term = 0 // as in an answer from before that election
			})
			if err := h.Transfer(t.Context(), target); !errors.Is(err, want) {
				t.Errorf("the transfer returned %v, want %v", err, want)
			}
			g.expectLeader("n2", term+1)
		})
	}
}

// TestRemovedSuccessorStartsNoElection: the successor is removed after it was chosen.
func TestRemovedSuccessorStartsNoElection(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	n1 := g.node("n1")
	remove := sync.OnceFunc(func() { g.must(n1.RemoveServer(t.Context(), "n2")) })
	h := watchHandOver(n1, func(status *vitals.Report) {
		remove()
		status.LastIndex = n1.Report().LastIndex
	})
	if err := h.Transfer(t.Context(), "n2"); err == nil || !strings.Contains(err.Error(), "n2 is not a voter") {
		t.Errorf("the transfer returned %v", err)
	}
}

// TestUnawareFormerLeaderStartsNoElection: a leader that waits for its disk is late to learn of a newer term, but its successor knows.
func TestUnawareFormerLeaderStartsNoElection(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	n1 := g.node("n1")
	term := n1.Report().Term
	h := watchHandOver(n1, func(status *vitals.Report) { status.Term++ })
	if err := h.Transfer(t.Context(), "n2"); !errors.Is(err, refusal.NoLeader) {
		t.Fatalf("the transfer returned %v", err)
	}
	g.expectLeader("n1", term)
}
