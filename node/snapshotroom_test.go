package node

import (
	"fmt"
	"testing"
)

// TestSnapshotWaitsForRoom: the leader sends nothing until the follower has the space that the log asks for.
func TestSnapshotWaitsForRoom(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.limit.TrailingEntries = 1
	leader, received := g.start("n1", true, false), g.countSnapshots()
	g.free.Store(new(uint64))
	g.start("n2", false, true)
	g.must(leader.AddNonvoter(t.Context(), "n2", g.addrs["n2"]))
	snapshot, _ := newestSnapshot(g, leader)
	missing := uint64(snapshot.Size) + newLogBytes
	g.until("the leader to say what is missing", func() bool { return g.log.holds(fmt.Sprintf("member=n2 missing_bytes=%d ", missing)) })
	almost := missing - 1
	g.free.Store(&almost)
	g.until("the leader to ask again", func() bool { return g.log.holds("missing_bytes=1 ") })
	if received.Load() > 0 {
		t.Error("the snapshot was sent")
	}
	g.free.Store(&missing)
	g.agree()
}

func TestNewMemberWithoutRoomReplaysTheLog(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.start("n1", true, false)
	g.free.Store(new(uint64))
	small := g.start("n2", false, true)
	g.admit("n2")
	if first := small.FirstIndex(); first != 1 {
		t.Errorf("its log begins at %d", first)
	}
}
