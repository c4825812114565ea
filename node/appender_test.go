package node

import (
	"context"
	"testing"
)

// TestPauseHoldsBackTurns: a turn that waits for a pause is not the entry in progress.
func TestPauseHoldsBackTurns(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 1)
	appends := g.node("n1").appends
	resume, err := appends.pause(t.Context(), patience)
	g.must(err)
	_ = briefly(t, func(ctx context.Context) error {
		appends.inTurn(ctx, func(turn) { t.Error("a turn began during the pause") })
		return nil
	})
	if appends.currentTurn() != 0 {
		t.Error("the pause counts as an entry in progress")
	}
	resume()
	g.must(g.put(g.node("n1"), "k2"))
}

// TestPausesDoNotOverlap: otherwise two hand-overs would start an election each.
func TestPausesDoNotOverlap(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 1)
	appends := g.node("n1").appends
	resume, err := appends.pause(t.Context(), patience)
	g.must(err)
	second := func(ctx context.Context) error {
		resume, err := appends.pause(ctx, 0)
		if err == nil {
			resume()
		}
		return err
	}
	if briefly(t, second) == nil {
		t.Error("a second pause began during the first")
	}
	resume()
	g.must(second(t.Context()))
}

// TestPauseWaitsForTheEntryThatRaftStores: raft counts such an entry in its last index only after the write.
func TestPauseWaitsForTheEntryThatRaftStores(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	n1 := g.node("n1")
	before := n1.Report().LastIndex
	g.disks["n1"].slow.Store(true)
	n1.raft.Load().Barrier(0) // returns once raft's main loop has the request
	resume, err := n1.appends.pause(t.Context(), patience)
	g.must(err)
	defer resume()
	if n1.Report().LastIndex == before {
		t.Error("the log can still grow during the pause")
	}
}

// TestWaitingChangesHoldUpNoAccess: one change of members waits for its commit, and another one for the first.
func TestWaitingChangesHoldUpNoAccess(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	n1, heal := g.node("n1"), g.lockDisks("n2", "n3")
	add := func(id string) <-chan error {
		return inBackground(func() error { return n1.addNonvoter(t.Context(), id, id+".test:7443") })
	}
	changes := []<-chan error{add("n4"), add("n5")}
	g.until("a change to enter the log", func() bool { return len(n1.Servers()) == 4 })
	if n1.appends.currentTurn() != 0 {
		t.Error("a waiting change counts as the entry in progress")
	}
	last := n1.Report().LastIndex
	read := inBackground(func() error { return g.get(n1, "k") })
	g.until("the read to enter the log", func() bool { return n1.Report().LastIndex > last })
	heal()
	for _, done := range append(changes, read) {
		g.must(<-done)
	}
}
