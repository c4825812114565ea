package node

import (
	"fmt"
	"testing"

	"github.com/hexrdev/hexrd/seal"
)

// TestKeyUse: a node tells which storage keys sealed its log entries and snapshots. It starts again
// after term and vote have moved to the active key.
func TestKeyUse(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.limit.TrailingEntries = 5
	n := g.start("n1", true, false)
	first := g.keys.Active(seal.StorageKey)
	put := func(count int) {
		t.Helper()
		for i := range count {
			g.must(g.put(n, fmt.Sprint("k", i)))
		}
	}
	put(10)
	g.must(n.raft.Load().Snapshot().Error())
	g.must(g.keys.NewCandidate(seal.StorageKey, 7))
	g.must(g.keys.Promote(seal.StorageKey, 7))
	g.must(g.keys.Activate(seal.StorageKey, 7))
	put(4)
	counts, err := n.LogKeys()
	g.must(err)
	begin, err := n.raftLog.FirstIndex()
	g.must(err)
	last, err := n.raftLog.LastIndex()
	g.must(err)
	if len(counts) != 2 || counts[7] != 4 || counts[first]+counts[7] != last-begin+1 {
		t.Errorf("entries %d to %d by key: %v", begin, last, counts)
	}
	for done := false; !done; {
		done, err = n.store.Reseal()
		g.must(err)
	}
	put(8)
	g.must(n.raft.Load().Snapshot().Error())
	snaps, err := n.SnapshotKeys()
	g.must(err)
	if len(snaps) != 2 || snaps[0] != (SnapshotKey{7, 7}) || snaps[1].Meta != first || snaps[1].Clean == 7 {
		t.Errorf("snapshots, the newest first: %v", snaps)
	}
	if counts, err = n.LogKeys(); err != nil || len(counts) != 1 || counts[7] == 0 {
		t.Errorf("after the log was truncated: %v, %v", counts, err)
	}
	g.must(n.ResealVote())
	g.stop("n1")
	n = g.start("n1", false, false)
	g.leader()
	put(1)
}
