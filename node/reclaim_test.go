package node

import (
	"math"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/vitals"
)

// TestRemovalCausesFewSnapshots: none while there is room, and two on a disk that is short and stays so.
func TestRemovalCausesFewSnapshots(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	g.limit, g.late = Limits{IdleInterval: 50 * time.Millisecond, SnapshotEntries: math.MaxUint32}, time.Hour
	n := g.start("n1", true, false)
	g.archiveRows(n)
	r := &reclaimer{cfg: n.cfg, store: n.store, snapshots: n.snapshots, takeSnapshot: n.runner.takeSnapshot}
	g.must(r.replaceSnapshots(t.Context()))
	g.shift(8*24*time.Hour, "n1")
	g.until("the old rows to be removed", func() bool { return n.Store().State().RemovedRows == audit.RemovalUnit })

	for _, want := range []struct {
		free, snapshots uint64
		pinned          bool
	}{{1 << 30, 0, true}, {4 << 20, 2, false}, {0, 0, false}} {
		r.cfg.Vitals = vitals.NewOwn(func() (free, total uint64) { return want.free, 0 }, n.cfg.Logger)
		before := n.Counts().Snapshots
		for range 20 {
			g.must(r.step(t.Context()))
		}
		pinned, err := r.pinnedBytes(audit.RemovalUnit)
		if made := n.Counts().Snapshots - before; err != nil || made != want.snapshots || (pinned > minReclaimed) != want.pinned {
			t.Errorf("with %d bytes free: %d snapshots were taken, and %d bytes are pinned: %v", want.free, made, pinned, err)
		}
	}
}
