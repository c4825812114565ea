package node

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/vitals"
)

// TestNewMemberStartsFromASnapshot: if the leader cannot take one, the member replays the log.
func TestNewMemberStartsFromASnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	leader, received := g.start("n1", true, false), g.countSnapshots()
	g.must(os.Remove(leader.snapshots.dir))
	replayed := g.start("n2", false, true)
	g.admit("n2")
	if !g.log.holds("could not take a snapshot for a new member") || replayed.FirstIndex() != 1 {
		t.Error("the snapshot did not fail")
	}

	g.must(os.Mkdir(leader.snapshots.dir, 0o700))
	g.must(g.put(leader, "before"))
	before, fresh := leader.Report().LastIndex, g.start("n3", false, true)
	g.admit("n3")
	g.must(g.get(fresh, "before"))
	g.agree()
	if first := fresh.FirstIndex(); received.Load() != 1 || first <= before {
		t.Errorf("it got %d snapshots and the log from %d on, but joined after %d", received.Load(), first, before)
	}
	if g.log.holds("failed to get log") {
		t.Error("a healthy join logged a warning")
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

// byAddress finds a node by its address, as the real Peers do.
type byAddress struct{ link }

func (p byAddress) Status(ctx context.Context, _, addr string) (*vitals.Report, error) {
	id, _, _ := strings.Cut(addr, ".")
	return p.link.Status(ctx, id, addr)
}

// TestReplayingMemberAsksWhoAdmittedIt: it got no new snapshot, and crashed at a configuration whose members are all gone by now.
func TestReplayingMemberAsksWhoAdmittedIt(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.start("n1", true, false)
	c := g.config("n2", false)
	c.JoinPeers, c.Peers = []string{g.addrs["n1"]}, byAddress{link{g, "n2"}}
	check := newRollbackCheck(c, []*fsmpb.Server{{Id: "gone", Address: "gone.test:7443", Voter: true}})
	if enough, err := check.askOnce(t.Context()); !enough || err != nil {
		t.Errorf("it waits for the members that are gone: %v", err)
	}
}
