package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
)

// removedRanges returns the keys of the audit rows before first, and of their runs. Each range includes its end.
func removedRanges(first uint64) (ranges []pebble.KeyRange) {
	if first == 0 {
		return nil
	}
	for _, t := range []fsm.Table{tableRows, tableRun} {
		ranges = append(ranges, pebble.KeyRange{Start: fullKey(t, nil), End: fullKey(t, rowKey(first-1))})
	}
	return ranges
}

func removedBytes(db *pebble.DB, first uint64) (total uint64, err error) {
	for _, r := range removedRanges(first) {
		bytes, err := db.EstimateDiskUsage(r.Start, r.End)
		if err != nil {
			return 0, fmt.Errorf("measure removed audit rows: %w", damaged(err))
		}
		total += bytes
	}
	return total, nil
}

// RemovedBytes estimates the space that removed audit rows still take in the store's files.
func (s *Store) RemovedBytes() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return 0, ErrClosed
	}
	return removedBytes(s.db, s.State().RemovedRows)
}

// RemovedBytesIn estimates the space that the audit rows before first take in a checkpoint's directory.
func RemovedBytesIn(dir string, first uint64) (uint64, error) {
	db, err := openPebble(dir, tableSize, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return 0, err
	}
	bytes, err := removedBytes(db, first)
	return bytes, errors.Join(err, db.Close())
}

// Flush makes the applied entries durable. Soon afterwards, Pebble deletes the files that hold only removed rows, which needs no space.
func (s *Store) Flush() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.flush()
}

// CompactRemoved rewrites the files that removed audit rows share with other rows. It does nothing unless that is sure to fit into
// free bytes, because a compaction that fills the disk stops the store.
func (s *Store) CompactRemoved(ctx context.Context, free uint64) error {
	s.mu.RLock()
	o, first := s.opened(), s.State().RemovedRows
	s.mu.RUnlock()
	var size, removed uint64
	if err := o.use(func() (err error) {
		size = tableBytes(o.db) // first: a file that Pebble deletes meanwhile then counts as kept
		removed, err = removedBytes(o.db, first)
		return err
	}); err != nil {
		return err
	}
	// At worst, all other rows are copied from level to level. Two copies then exist, besides the one that snapshots link to.
	if kept := size - min(size, removed); 2*kept > free {
		return nil
	}
	if err := o.compactEach(ctx, removedRanges(first)); err != nil {
		return fmt.Errorf("compact removed audit rows: %w", err)
	}
	return nil
}
