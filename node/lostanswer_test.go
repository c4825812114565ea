package node

import (
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// notifyingDisk calls stored after each write.
type notifyingDisk struct {
	raft.LogStore
	stored func()
}

func (d notifyingDisk) StoreLogs(logs []*raft.Log) error {
	defer d.stored()
	return d.LogStore.StoreLogs(logs)
}

// TestAnswerIsLostAfterASnapshot: a follower has stored the first entries after a snapshot, and its connection breaks before
// it answers. The leader sends them again, and the follower must recognise the entry before them, which only its snapshot has.
func TestAnswerIsLostAfterASnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.limit.TrailingEntries = 1
	leader := g.start("n1", true, false)
	g.must(g.put(leader, "before"))
	g.must(leader.runner.takeSnapshot(t.Context()))
	disconnect := sync.OnceFunc(func() { g.disconnect("n2") })
	g.disk = func(_ string, logs raft.LogStore) raft.LogStore { return notifyingDisk{logs, disconnect} }
	follower := g.start("n2", false, true)
	g.must(leader.AddNonvoter(t.Context(), "n2", g.addrs["n2"]))
	g.must(g.put(leader, "after"))
	want := leader.Store().State().Index
	g.until("the follower to catch up", func() bool {
		if n := follower.snapshots.made.Load(); n > 3 {
			t.Fatalf("the follower got the same snapshot %d times", n)
		}
		return follower.Store().State().Index >= want
	})
	g.agree()
}
