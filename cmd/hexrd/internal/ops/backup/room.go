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

// makeRoom deletes old backups for one that did not fit, and reports whether another attempt may succeed.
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
	roomWasTaken := room < s.madeRoomFor && time.Since(s.madeRoomAt) < s.Every
	if roomWasTaken && len(early) > 0 { // otherwise each retry would give those files another backup
		s.Log.Warn("other files took the room that was made for this backup, so no more backups are deleted until the next one is due")
		early = nil
	}
	if len(surplus)+len(early) == 0 {
		return false
	}
	if len(early) > 0 {
		s.madeRoomFor, s.madeRoomAt = full.size, time.Now()
		s.Log.Warn("the volume is full, so the oldest backups are deleted early; grow or free it, or lower --keep", "names", early, "keep", s.Keep)
	}
	if err := f.Delete(ctx, slices.Concat(surplus, early)...); err != nil {
		s.Log.Error("the volume is full, and old backups cannot be deleted", "error", err)
		return false
	}
	return true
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
