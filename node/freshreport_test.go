package node

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node/internal/succession"
)

// The tests in this file give each node a table that is out of date for good. No decision in them may rest on that table.

// stalePeers answer a node's regular polls. They say that every member is a perfect successor, and know no mark. Only n3 is full.
type stalePeers struct{}

func (stalePeers) Status(_ context.Context, id, _ string) (*vitals.Report, error) {
	status := &vitals.Report{Id: id, LastIndex: math.MaxUint64}
	if id == "n3" {
		status.Disk = 2
	}
	return status, nil
}

func withStaleTable(n *Node) {
	n.poller.Peers = stalePeers{}
	all := []*fsmpb.Server{{Id: "n1"}, {Id: "n2"}, {Id: "n3"}}
	n.poller.Ask(n.Report(), all...)
	n.poller.Await(context.Background(), func() bool { return n.poller.Entries(all...).AllAsked() })
}

// newStaleGroup returns three voters, of which n2 is full and n3 has room. The table of their leader n1 says the opposite.
func newStaleGroup(t *testing.T) sickGroup {
	t.Helper()
	g := newSickGroup(t, 3, withStaleTable)
	g.disks["n2"].leave(4)
	return g
}

func TestSickLeaderChoosesByFreshReports(t *testing.T) {
	t.Parallel()
	g := newStaleGroup(t)
	g.block("n1")
	g.expectNewLeader(succession.StuckWrite, "n2")
}

func TestTransferChoosesByFreshReports(t *testing.T) {
	t.Parallel()
	g := newStaleGroup(t)
	if to, err := g.node("n1").successor(t.Context(), ""); to.GetId() != "n3" {
		t.Errorf("the successor is %q: %v", to.GetId(), err)
	}
}

func TestTransferChecksItsSuccessorByFreshReports(t *testing.T) {
	t.Parallel()
	g := newStaleGroup(t)
	g.block("n2")
	n1 := g.node("n1")
	own := leadership{n1.raft.Load(), n1.Report().Term}
	if err := n1.awaitLog(t.Context(), stepTimeout, own, n1.find("n2")); !errors.Is(err, errNotHandedOver) {
		t.Errorf("n2 lacks an entry, but the wait for it returned %v", err)
	}
}

func TestRollbackCheckAsksForFreshReports(t *testing.T) {
	t.Parallel()
	g := newGroup(t).steady()
	dir, backup := filepath.Join(g.dir, "n3"), filepath.Join(g.dir, "backup")
	g.stop("n3")
	copyDir(t, dir, backup)
	g.must(g.put(g.node("n1"), "k"))
	index := g.node("n1").Report().LastIndex
	n3 := g.start("n3", false, false)
	g.until("n1 to know that n3 has the put", func() bool {
		g.must(g.get(n3, "k"))
		mark, _ := g.node("n1").Mark("n3")
		return mark >= index
	})
	g.stop("n3")
	g.must(errors.Join(os.RemoveAll(dir), os.Rename(backup, dir)))

	g.opened = withStaleTable
	n3 = g.start("n3", false, false)
	select {
	case <-n3.Started():
		t.Fatal("an older copy of a voter's disk took part")
	case <-n3.Done():
	}
	if !errors.Is(n3.Err(), ErrRolledBack) {
		t.Errorf("it ended with %v", n3.Err())
	}
}
