package node

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node/raftlog"
	"github.com/hexrdev/hexrd/store"
)

const (
	// maxKeptBytes is how large the log may grow for a member that is absent or behind.
	maxKeptBytes = 1 << 30
	// storeShare bounds that to a fraction of the store's size. A longer log costs more to replay than a snapshot.
	storeShare = 4
	// shortLog is the Limits.TrailingEntries below which a node keeps nothing for such a member. That is how tests force a snapshot.
	shortLog = 1000
	// diskPause is the time between two looks at the disk.
	diskPause = time.Second
)

// logKeeper decides which entries outlast a snapshot because another member still needs them. Without them, that member would need
// the whole store. It only ever keeps more than raft would, so a wrong decision costs disk space or a snapshot, but no data.
type logKeeper struct {
	cfg          Config
	members      *members
	store        *store.Store
	raftLog      *raftlog.Log
	takeSnapshot func(context.Context) error
}

// firstKept returns the entry at which compaction must stop, or math.MaxUint64.
func (k logKeeper) firstKept() uint64 {
	r := k.members.raft.Load()
	segments, err := k.raftLog.Segments()
	if err != nil {
		k.cfg.Logger.Warn("cannot list the raft log's files, so the log is not compacted; check the disk, "+
			"and move any file that hexrd did not write out of raft/wal", "error", err)
	}
	if r == nil || err != nil || len(segments) == 0 {
		return 0 // everything stays, and run tries again
	}
	return firstAffordable(k.lowestMark(), r.FirstInTransfer(), segments, int64(k.store.Size()), k.cfg.Vitals.Disk.SpareBytes())
}

// lowestMark returns how far the log of every other member is known to reach. Marks are replicated, so each node knows them, also
// after a restart. A member that has reported none yet may need any entry.
func (k logKeeper) lowestMark() uint64 {
	lowest := uint64(math.MaxUint64)
	if k.cfg.Limits.TrailingEntries < shortLog {
		return lowest
	}
	for _, s := range k.members.Servers() {
		if s.GetId() != k.cfg.ID {
			mark, _ := k.store.State().Mark(s.GetId())
			lowest = min(lowest, mark)
		}
	}
	return lowest
}

// firstAffordable bounds what members need, from mark on, and what snapshot transfers need. The log takes at most half of the space
// that would be spare without it. Its last segment costs nothing, since that is allocated anyway.
func firstAffordable(mark, transfer uint64, segments []uint64, storeBytes, spareBytes int64) uint64 {
	count := int64(len(segments))
	within := func(bytes int64) uint64 { return segments[count-min(max(bytes/raftlog.SegmentSize, 1), count)] }
	needed := min(max(mark, within(min(storeBytes/storeShare, maxKeptBytes))), transfer)
	return max(needed, within(spareBytes/2+count*raftlog.SegmentSize/2))
}

// run drops kept entries soon after they became needless or unaffordable. Raft compacts only after a snapshot, and takes none
// while the cluster is quiet or its disks are full.
func (k logKeeper) run(ctx context.Context) {
	for sleep.For(ctx, k.cfg.Limits.SnapshotInterval) {
		k.compact()
	}
}

func (k logKeeper) compact() {
	_ = k.members.raft.Load().Compact() // the log itself reports a disk that fails
}

// guardDisk compacts early on a disk that is short. A member that returns may get a GiB of entries before raft's next snapshot.
func (k logKeeper) guardDisk(ctx context.Context) {
	for sleep.For(ctx, diskPause) {
		if !k.crowdsDisk() {
			continue
		}
		k.compact() // this needs neither space nor a new entry
		if err := k.takeSnapshot(ctx); err != nil && ctx.Err() == nil {
			k.cfg.Logger.Info("snapshot to shorten the raft log failed; will retry", "error", err)
			sleep.For(ctx, k.cfg.Limits.SnapshotInterval)
		}
	}
}

// crowdsDisk reports whether the disk is short, and a snapshot would free a segment.
func (k logKeeper) crowdsDisk() bool {
	if k.cfg.Vitals.Disk.SpareBytes() >= newLogBytes {
		return false
	}
	first, err1 := k.raftLog.FirstIndex()
	segments, err2 := k.raftLog.Segments()
	if err1 != nil || err2 != nil || first == 0 {
		return false
	}
	applied := k.store.State().Index
	needed := min(applied-min(applied, k.cfg.Limits.TrailingEntries), k.firstKept())
	return slices.ContainsFunc(segments, func(begin uint64) bool { return first < begin && begin <= needed })
}
