package node

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
)

// TestSlowSnapshotIsEnough: while a follower receives a snapshot, the leader writes far more than its trailing entries, and
// compacts its log. The follower still goes on from that snapshot, and the log is compacted afterwards.
func TestSlowSnapshotIsEnough(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.limit = Limits{TrailingEntries: 4}
	leader := g.start("n1", true, false)
	compact := func(puts int) error {
		for i := range puts {
			if err := g.put(leader, fmt.Sprint("k", i)); err != nil {
				return err
			}
		}
		return leader.raft.Load().Snapshot().Error()
	}
	g.leader()
	g.must(compact(20))
	var received atomic.Int64
	var once sync.Once
	g.receives = func() {
		received.Add(1)
		once.Do(func() {
			if err := compact(20); err != nil {
				t.Error(err)
			}
		})
	}
	g.start("n2", false, true)
	g.admit("n2")
	if n := received.Load(); n != 1 {
		t.Errorf("the follower was sent %d snapshots", n)
	}
	g.until("the leader to compact its log", func() bool {
		g.must(compact(1))
		first, err := leader.raftLog.FirstIndex()
		return err == nil && first+20 > leader.raft.Load().LastIndex()
	})
}
