package store

import (
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store/storepb"
)

const (
	resealRows  = 64
	resealBytes = 64 << 10
	countRows   = 4096 // in one go: Restore waits that long
)

// ResealState is how far the rows of this store are sealed with the storage key
// that seals now.
type ResealState struct {
	// Clean: all rows are sealed with this key, or one that was active later. 0:
	// the first one.
	Clean uint32
	// Left is how many rows are still to be sealed anew, at most, as far as they
	// were counted.
	Left uint64
}

// resealing is what is known of the rows of the database that is open.
type resealing struct {
	target  uint32
	counted bool
	from    []byte // of the count: where it goes on
	left    uint64
}

// ResealState of the store.
func (s *Store) ResealState() (ResealState, error) {
	s.apply.Lock()
	defer s.apply.Unlock()
	if s.failed != nil {
		return ResealState{}, s.failed
	}
	row, err := s.resealRow()
	return ResealState{row.GetClean(), s.reseal.left}, err
}

func (s *Store) resealRow() (*storepb.Reseal, error) {
	var row storepb.Reseal
	_, err := reader{s.db, s.codec}.get(tableReseal, nil, &row)
	return &row, err
}

// Reseal re-encrypts a few rows with the active storage key, and reports whether all are done. Its cursor is in the store, so it
// resumes after a restart or in a store that came as a snapshot. It holds Apply's lock, so that neither overwrites the other; each
// call is therefore short. The last call flushes, so that no crash brings back rows under an old key.
func (s *Store) Reseal() (done bool, err error) {
	s.apply.Lock()
	defer s.apply.Unlock()
	if s.failed != nil {
		return false, s.failed
	}
	active := s.codec.keys.Active(seal.StorageKey)
	row, err := s.resealRow()
	if err != nil || row.GetClean() == active {
		return err == nil, err
	}
	if row.GetKeyId() != active {
		row.KeyId, row.Cursor = active, nil
	}
	if s.reseal.target != active {
		s.reseal = resealing{target: active, from: row.GetCursor()}
	}
	if !s.reseal.counted {
		return false, s.countStale(active)
	}
	return s.resealFrom(row, active)
}

// countStale counts some of the rows that are sealed with another key.
func (s *Store) countStale(active uint32) error {
	n, next := 0, []byte(nil)
	err := reader{s.db, s.codec}.scan(&pebble.IterOptions{LowerBound: s.reseal.from}, func(it *pebble.Iterator) (more bool, err error) {
		if n++; n > countRows {
			next = slices.Clone(it.Key())
			return false, nil
		}
		value, err := it.ValueAndErr()
		if id, _ := seal.RowKeyID(value); id != active {
			s.reseal.left++
		}
		return true, scanned(err)
	})
	s.reseal.from, s.reseal.counted = next, err == nil && next == nil
	return err
}

// resealFrom does the next rows, and moves the cursor in the same batch.
func (s *Store) resealFrom(row *storepb.Reseal, active uint32) (done bool, err error) {
	batch := s.db.NewBatch()
	defer func() { _ = batch.Close() }()
	looked, changed, next := 0, uint64(0), []byte(nil)
	if err := (reader{s.db, s.codec}).scan(&pebble.IterOptions{LowerBound: row.GetCursor()}, func(it *pebble.Iterator) (more bool, err error) {
		if looked++; looked > 16*resealRows || changed >= resealRows || batch.Len() > resealBytes {
			next = slices.Clone(it.Key())
			return false, nil
		}
		moved, err := s.resealOne(batch, it, active)
		if moved {
			changed++
		}
		return true, err
	}); err != nil {
		return false, err
	}
	if row.Cursor, done = next, next == nil; done {
		row.Clean = active
	}
	if err := s.stageReseal(batch, row); err != nil {
		return false, err
	}
	if err := s.awaitLevel0(); err != nil {
		return false, err
	}
	if err := s.db.Apply(batch, pebble.NoSync); err != nil {
		return false, fmt.Errorf("write store: %w", err)
	}
	s.reseal.left -= min(s.reseal.left, changed)
	if !done {
		return false, nil
	}
	s.reseal.left = 0
	if err := s.flush(); err != nil {
		s.failed = fmt.Errorf("flush store: %w", err)
	}
	return s.failed == nil, s.failed
}

func (s *Store) resealOne(batch *pebble.Batch, it *pebble.Iterator, active uint32) (bool, error) {
	value, err := it.ValueAndErr()
	if err != nil {
		return false, scanned(err)
	}
	if id, _ := seal.RowKeyID(value); id == active {
		return false, nil
	}
	plaintext, err := s.codec.open(it.Key(), value)
	if err != nil {
		return false, err
	}
	sealed, err := s.codec.seal(it.Key(), plaintext)
	if err != nil {
		return false, err
	}
	return true, batch.Set(it.Key(), sealed, nil)
}

func (s *Store) stageReseal(batch *pebble.Batch, row *storepb.Reseal) error {
	plaintext, err := deterministic.Marshal(row)
	if err != nil {
		return err
	}
	key := fullKey(tableReseal, nil)
	sealed, err := s.codec.seal(key, plaintext)
	if err != nil {
		return err
	}
	return batch.Set(key, sealed, nil)
}
