package node

import (
	"os"
	"testing"
)

// TestNewMemberStartsFromASnapshot: only if the leader cannot take one does the member replay the log.
func TestNewMemberStartsFromASnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	leader, received := g.start("n1", true, false), g.countSnapshots()
	g.must(os.Remove(leader.snapshots.dir))
	replayed := g.start("n2", false, true)
	g.admit("n2")
	if !g.log.holds("could not take a snapshot for a new member") || replayed.Status().FirstIndex != 1 {
		t.Error("the snapshot did not fail")
	}

	g.must(os.Mkdir(leader.snapshots.dir, 0o700))
	g.must(g.put(leader, "before"))
	before, fresh := leader.Status().LastIndex, g.start("n3", false, true)
	g.admit("n3")
	g.must(g.get(fresh, "before"))
	g.agree()
	if first := fresh.Status().FirstIndex; received.Load() != 1 || first <= before {
		t.Errorf("it got %d snapshots and the log from %d on, but joined after %d", received.Load(), first, before)
	}
}

func TestNewMemberSurvivesABrokenTransfer(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	leader, received := g.start("n1", true, false), g.countSnapshots()
	g.receives = func() {
		if received.Add(1) == 1 { // its files cannot be written
			dir := g.node("n2").snapshots.dir
			_, _ = os.RemoveAll(dir), os.Mkdir(dir, 0o700)
		}
	}
	g.start("n2", false, true)
	g.admit("n2")
	g.must(g.put(leader, "after"))
	g.agree()
	if n := received.Load(); n != 2 {
		t.Errorf("it got %d snapshots", n)
	}
}
