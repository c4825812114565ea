package node

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/store"
)

const (
	// reclaimShare: a step must add a tenth to the free space. Smaller gains can wait for raft's own snapshots.
	reclaimShare = 10
	// minReclaimed is above the error of the store's estimates.
	minReclaimed = 1 << 20
)

// reclaimer returns the space of removed audit rows to the file system. Traffic does that too, by causing flushes and snapshots, but
// a cluster with full disks has none.
//
// It deletes nothing itself: its steps are ordinary flushes, compactions and snapshots, which are safe to interrupt. It chooses each
// step by measuring the files, so it continues after a restart.
type reclaimer struct {
	cfg          Config
	store        *store.Store
	snapshots    *snapshots
	takeSnapshot func(context.Context) error

	flushed  uint64 // rows whose removal is known to be flushed
	measured pinnedRows
}

// pinnedRows is the space that removed rows take in snapshots.
type pinnedRows struct {
	snapshots   []string
	rows, bytes uint64
}

func (r *reclaimer) run(ctx context.Context) {
	for sleep.For(ctx, diskPause) {
		switch err := r.step(ctx); {
		case err == nil, ctx.Err() != nil:
		case errors.Is(err, raft.ErrNothingNewToSnapshot): // after a start, until the next entry
		default:
			r.cfg.Logger.Warn("could not free the disk space of removed audit rows; will retry", "error", err)
			sleep.For(ctx, r.cfg.Limits.SnapshotInterval)
		}
	}
}

// step prefers what needs the least space.
func (r *reclaimer) step(ctx context.Context) error {
	removed := r.store.State().RemovedRows
	if removed == 0 {
		return nil
	}
	inStore, err1 := r.store.RemovedBytes()
	inSnapshots, err2 := r.pinnedBytes(removed)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	free, _ := r.cfg.Vitals.Disk.Measure()
	worthwhile := max(free/reclaimShare, minReclaimed)
	switch {
	case inSnapshots > inStore+worthwhile:
		return r.replaceSnapshots(ctx)
	case inStore <= worthwhile:
		return nil
	case r.flushed < removed:
		r.flushed = removed // a failed flush stops the node
		return r.store.Flush()
	default:
		return r.store.CompactRemoved(ctx, free)
	}
}

func (r *reclaimer) replaceSnapshots(ctx context.Context) error {
	for range snapshotsKept {
		if err := r.takeSnapshot(ctx); err != nil {
			return err
		}
	}
	free, _ := r.cfg.Vitals.Disk.Measure()
	r.cfg.Logger.Info("replaced the snapshots that held removed audit rows", "free_bytes", free)
	return nil
}

// pinnedBytes returns the most space that removed rows take in a kept snapshot. It opens the snapshots only after a change.
func (r *reclaimer) pinnedBytes(removed uint64) (uint64, error) {
	ids, err := snapshotIDs(r.snapshots.dir)
	if err != nil {
		return 0, err
	}
	ids = ids[:min(len(ids), snapshotsKept)] // older ones go when their transfers end
	if r.measured.rows != removed || !slices.Equal(r.measured.snapshots, ids) {
		r.measured = pinnedRows{snapshots: ids, rows: removed}
		for _, id := range ids {
			r.measured.bytes = max(r.measured.bytes, r.bytesIn(id, removed))
		}
	}
	return r.measured.bytes, nil
}

// bytesIn assumes the worst of a snapshot that it can't read, which is then replaced.
func (r *reclaimer) bytesIn(id string, removed uint64) (bytes uint64) {
	r.snapshots.hold(id)
	defer r.snapshots.release(id)
	if err := quiet.Guard("snapshot "+id, func() (err error) {
		bytes, err = store.RemovedBytesIn(r.snapshots.content(id), removed)
		return err
	}); err != nil {
		return math.MaxUint64
	}
	return bytes
}
