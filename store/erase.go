package store

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/hexrdev/hexrd/fsm"
)

// eraseMost is the most destroyed values that Erase compacts one by one. With more, it compacts the whole table of values, since most
// of its files then hold a destroyed one.
const eraseMost = 64

// noteErased lists the values that an entry destroys in tableErased. Their sealed bytes stay in Pebble's files until Erase compacts
// those. Because the list is in the store, erasing also happens after a restart, and on a node that gets this store as a snapshot.
func (w *writer) noteErased(index uint64) {
	for _, key := range w.erased {
		w.Set(tableErased, append(binary.BigEndian.AppendUint64(nil, index), key...), &emptypb.Empty{})
	}
}

// Erasable reports whether values were destroyed that Erase has not erased.
func (s *Store) Erasable() bool {
	r, done := s.rows()
	defer done()
	first, err := r.first(tableErased)
	return err == nil && first != nil
}

// Erase compacts the files that hold destroyed values, so that their sealed bytes leave
// the store. Snapshots keep theirs until they are replaced. After an error the values are
// still to be erased.
func (s *Store) Erase(ctx context.Context) error {
	r, done := s.rows()
	defer done()
	end := fullKey(tableErased, binary.BigEndian.AppendUint64(nil, s.State().Index+1))
	err := s.compactValues(ctx, r)
	if err == nil {
		err = s.db.DeleteRange([]byte{byte(tableErased)}, end, pebble.NoSync)
	}
	if err != nil {
		return fmt.Errorf("erase: %w", err)
	}
	return nil
}

func (s *Store) compactValues(ctx context.Context, r reader) error {
	keys, err := r.erased(eraseMost + 1)
	if err == nil {
		err = s.flush()
	}
	if err != nil {
		return err
	}
	if len(keys) > eraseMost {
		bounds := tableBounds(fsm.TableValue)
		return s.db.Compact(ctx, bounds.LowerBound, bounds.UpperBound, false)
	}
	for _, key := range keys {
		if err := s.db.Compact(ctx, key, append(slices.Clone(key), 0), false); err != nil {
			return err
		}
	}
	return nil
}

// erased returns keys of destroyed values, with their table.
func (r reader) erased(most int) (keys [][]byte, err error) {
	err = r.scan(tableBounds(tableErased), func(it *pebble.Iterator) (more bool, err error) {
		keys = append(keys, slices.Clone(it.Key()[1+8:]))
		return len(keys) < most, nil
	})
	return keys, err
}
