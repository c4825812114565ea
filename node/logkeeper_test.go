package node

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/node/raftlog"
)

// outrun appends more than the trailing entries, and lets the running nodes compact their logs.
func (g *group) outrun() {
	g.t.Helper()
	g.changed("append entries", func(leader *Node) error {
		var last raft.Future
		for range g.limit.TrailingEntries + 100 {
			last = leader.raft.Load().Barrier(0)
		}
		return last.Error()
	})
	g.must(g.put(g.leader(), "k"))
	index := g.leader().Store().State().Index
	for _, n := range g.nodes {
		g.must(n.Store().WaitApplied(g.t.Context(), index))
		g.must(n.runner.takeSnapshot(g.t.Context()))
	}
}

// TestAbsentMemberNeedsNoSnapshot: it catches up from a voter that did not lead when it left, and has restarted since.
func TestAbsentMemberNeedsNoSnapshot(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := three(t, Limits{TrailingEntries: shortLog, SnapshotInterval: 100 * time.Millisecond})
	g.must(g.put(g.node("n3"), "k"))
	g.agree()
	left := g.node("n3").Report().LastIndex
	g.stop("n3")
	g.outrun()
	g.stop("n2")
	n2 := g.start("n2", false, false)
	<-n2.Started()
	g.until("n2 to lead", func() bool {
		_ = g.leader().Transfer(t.Context(), "n2")
		return n2.Leads()
	})
	g.must(g.put(n2, "k"))
	g.must(n2.runner.takeSnapshot(t.Context()))

	received := g.countSnapshots()
	g.start("n3", false, false)
	g.agree()
	if received.Load() > 0 {
		t.Error("it got a snapshot")
	}
	for _, n := range g.nodes {
		g.must(g.get(n, "k")) // which reports its mark
	}
	g.until("the entries to be dropped", func() bool { return g.node("n1").FirstIndex() > left && n2.FirstIndex() > left })
}

// fillSegment returns where the log's two segments begin.
func (g *group) fillSegment(leader *Node) []uint64 {
	g.t.Helper()
	var segments []uint64
	for len(segments) < 2 {
		large := putOf("large")
		large.GetPut().Sealed = make([]byte, 1<<20)
		asAgent(large)
		result, err := g.decide(leader, large)
		if err != nil || result.GetOutcome() == fsmpb.Outcome_OUTCOME_INVALID {
			g.t.Fatal(result, err)
		}
		segments, err = leader.raftLog.Segments()
		g.must(err)
	}
	return segments
}

// TestShortDiskIsCompactedEarly: entries arrive faster than raft takes snapshots, as they do at a member that returns.
func TestShortDiskIsCompactedEarly(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	g.limit = Limits{TrailingEntries: 1, SnapshotInterval: time.Hour}
	g.space = func() (free, total uint64) { return 5<<30 + raftlog.SegmentSize, 100 << 30 } // one segment before it is low
	leader := g.start("n1", true, false)
	segments := g.fillSegment(leader)
	g.must(g.put(leader, "a"))
	g.must(g.put(leader, "b"))
	g.until("the full segment to be dropped", func() bool { return leader.FirstIndex() >= segments[1] })
}

// TestKeptEntriesAreDropped: a small store keeps only its last segment, and a quiet node drops that when the member is removed.
func TestKeptEntriesAreDropped(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	g.limit = Limits{TrailingEntries: shortLog, SnapshotInterval: 100 * time.Millisecond}
	leader := g.start("n1", true, false)
	g.start("n2", false, true)
	g.admit("n2")
	g.stop("n2")
	segments := g.fillSegment(leader)
	g.outrun()
	if first := leader.FirstIndex(); first != segments[1] {
		t.Fatalf("the log begins at %d, and its last segment at %d", first, segments[1])
	}
	g.must(leader.RemoveServer(t.Context(), "n2"))
	g.until("the rest to be dropped", func() bool { return leader.FirstIndex() > segments[1] })
}

// TestRestartedFollowerDropsItsLog: it gets no entries, like one that waits for a snapshot, so raft can't take a snapshot.
func TestRestartedFollowerDropsItsLog(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.limit = Limits{TrailingEntries: 5, SnapshotInterval: 100 * time.Millisecond}
	leader, follower := g.start("n1", true, false), g.start("n2", false, true)
	g.admit("n2")
	follower.raftLog.Hold(0)
	for range 10 {
		g.must(g.put(leader, "k"))
	}
	g.agree()
	g.must(follower.runner.takeSnapshot(t.Context()))
	snapshot, _ := newestSnapshot(g, follower)
	g.stop("n2")
	g.mu.Lock()
	g.loses = func(string, string) bool { return true }
	g.mu.Unlock()
	follower = g.start("n2", false, false)
	g.until("only the trailing entries to stay", func() bool { return follower.FirstIndex() == snapshot.LastLogIndex-5+1 })
}

// TestStrayFileDeletesNothing: raft-wal can't list its files, so the keeper doesn't know what may go.
func TestStrayFileDeletesNothing(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.limit = Limits{TrailingEntries: 1, SnapshotInterval: 100 * time.Millisecond}
	leader, stray := g.start("n1", true, false), filepath.Join(g.dir, "n1", raftDir, "wal", "copy.wal")
	g.must(os.WriteFile(stray, nil, 0o600))
	g.outrun()
	if first := leader.FirstIndex(); first != 1 || !g.log.holds("the log is not compacted") {
		t.Fatalf("the log begins at %d, or nobody was warned", first)
	}
	g.must(os.Remove(stray))
	g.until("the log to be compacted", func() bool { return leader.FirstIndex() > 1 })
}

func TestKeptEntriesAreBounded(t *testing.T) {
	t.Parallel()
	const none, plenty = math.MaxUint64, math.MaxInt64
	var segments []uint64 // 2 GiB, which begin at 100, 200, ... 3200
	for i := range uint64(32) {
		segments = append(segments, 100*(i+1))
	}
	for name, c := range map[string]struct {
		mark, transfer uint64
		store, spare   int64
		want           uint64
	}{
		"nobody needs any":          {none, none, plenty, plenty, none},
		"a short absence":           {2050, none, plenty, plenty, 2050},
		"a long absence":            {150, none, plenty, plenty, 1700},
		"a store of 1 GiB":          {150, none, 1 << 30, plenty, 2900},
		"a store of 2 MiB":          {150, none, 2 << 20, plenty, 3200},
		"a long transfer":           {0, 250, 2 << 20, plenty, 250},
		"an absence and a transfer": {2050, 3000, plenty, plenty, 2050},
		"a transfer, a short disk":  {0, 250, plenty, 8 * raftlog.SegmentSize, 1300},
		"an absence, a low disk":    {2050, none, plenty, -24 * raftlog.SegmentSize, 2900},
		"a full disk":               {0, 250, plenty, -64 * raftlog.SegmentSize, 3200},
	} {
		if got := firstAffordable(c.mark, c.transfer, segments, c.store, c.spare); got != c.want {
			t.Errorf("%s: entries stay from %d on, want %d", name, got, c.want)
		}
	}
}
