package backup

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

// minKept is how many of the newest backups a full volume never costs. One would do, if it were certain to be intact.
const minKept = 2

// holdings are an owner's files in a folder.
type holdings struct {
	backups    []string // the oldest first
	unfinished []string // left by uploads that were killed
	sizes      map[string]int64
}

// holdings leaves out the backups from limit on, which a wrong clock has named.
func (o owner) holdings(ctx context.Context, f *bucket.Folder, limit time.Time) (h holdings, err error) {
	h.sizes, err = f.Sizes(ctx, o.prefix())
	for _, name := range slices.Sorted(maps.Keys(h.sizes)) {
		switch {
		case strings.HasSuffix(name, bucket.UnfinishedSuffix):
			h.unfinished = append(h.unfinished, name)
		case o.gave(name) && name < o.nameAt(limit):
			h.backups = append(h.backups, name)
		}
	}
	return h, err
}

func (h holdings) sizeOf(names ...string) (sum int64) {
	for _, name := range names {
		sum += h.sizes[name]
	}
	return sum
}

// expendable decides what to delete when the volume lacks some bytes for a new backup. The surplus is what the schedule should not
// keep anyway. early are the fewest of the kept backups that make up for the rest; there are none if that is impossible.
func (h holdings) expendable(keep int, missing int64) (surplus, early []string) {
	beyond := max(0, len(h.backups)-keep)
	surplus = slices.Concat(h.unfinished, h.backups[:beyond])
	missing -= h.sizeOf(surplus...)
	kept := h.backups[beyond:]
	for n := 0; n <= len(kept)-minKept; n++ {
		if h.sizeOf(kept[:n]...) >= missing {
			return surplus, kept[:n]
		}
	}
	return surplus, nil
}

// makeRoom deletes the surplus, or else one kept backup, for a backup that did not fit. It reports whether another attempt may succeed.
//
// The next attempt shows whether a deletion has freed space. The volume's own count would not: btrfs and ZFS update it later.
func (s *Schedule) makeRoom(ctx context.Context, f *bucket.Folder, o owner, full *fullError) bool {
	s.shortOfSpace = true
	h, err := o.holdings(ctx, f, time.Now().Add(s.Every))
	if err != nil {
		s.Log.Error("the volume is full, and its backups cannot be listed", "error", err)
		return false
	}
	room := full.written
	if free, known := f.Free(); known && room == full.size { // NFS accepts all writes, and fails only at the sync
		room = free
	}
	surplus, early := h.expendable(s.Keep, full.size-room)
	switch {
	case len(surplus) > 0:
		return s.deleted(ctx, f, surplus...)
	case len(early) == 0:
		return false
	case room < s.expectedRoom:
		s.Log.Error("deleting an old backup freed no space, so no more are deleted: snapshots or hard links may still hold it, " +
			"or other files took its room; remove those, or grow the volume")
		return false
	}
	oldest := early[0]
	s.Log.Warn("the volume is full, so the oldest backup is deleted early; grow or free it, or lower --keep", "name", oldest, "keep", s.Keep)
	if !s.deleted(ctx, f, oldest) {
		return false
	}
	s.expectedRoom = room + h.sizeOf(oldest)/2 // file systems round, and keep some space for themselves
	return true
}

func (s *Schedule) deleted(ctx context.Context, f *bucket.Folder, names ...string) bool {
	err := f.Delete(ctx, names...)
	if err != nil {
		s.Log.Error("the volume is full, and old backups cannot be deleted", "error", err)
	}
	return err == nil
}

// lacksSpace reports whether the volume is too small for Keep backups of the newest one's size, and for the next one beside them.
func (s *Schedule) lacksSpace(ctx context.Context, f *bucket.Folder, o owner) bool {
	free, known := f.Free()
	if !known {
		return false
	}
	h, err := o.holdings(ctx, f, time.Now().Add(s.Every))
	if err != nil || len(h.backups) == 0 {
		return false
	}
	newest := max(1, h.sizeOf(h.backups[len(h.backups)-1]))
	return (free+h.sizeOf(h.backups...)+h.sizeOf(h.unfinished...))/newest <= int64(s.Keep)
}
