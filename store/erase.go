package store

import (
	"context"
	"encoding/binary"
	"errors"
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

// Erasable reports whether values were destroyed that Erase has not erased. It leaves out those that bad blocks kept Erase from,
// until the next scrub has ended: each try flushes the store, and a damaged one has room for only 250 flushes.
func (s *Store) Erasable() bool {
	r, done := s.rows()
	defer done()
	keys, err := r.erased(s.eraseFrom.Load(), 1)
	return err == nil && len(keys) > 0
}

// Erase compacts the files that hold destroyed values, so that their sealed bytes leave the store. Snapshots keep theirs until they
// are replaced. After an error the values are still to be erased. If that is fsm.ErrCorrupt, Erase has continued past the bad blocks,
// and erased what it could.
func (s *Store) Erase(ctx context.Context) error {
	r, done := s.rows()
	o, from, end := s.opened(), s.eraseFrom.Load(), s.State().Index+1
	keys, err := r.erased(from, eraseMost+1)
	if err == nil {
		err = s.flush()
	}
	done()
	if err == nil {
		err = o.compactValues(ctx, keys)
	}
	switch {
	case err == nil:
		err = o.use(func() error { return o.db.DeleteRange(erasedAt(from), erasedAt(end), pebble.NoSync) })
	case errors.Is(err, errCompactionFailed):
		_ = o.use(func() error { s.eraseFrom.Store(end); return nil }) // a database that has replaced this one starts over
	}
	if err != nil {
		return fmt.Errorf("erase: %w", err)
	}
	return nil
}

func (o opened) compactValues(ctx context.Context, keys [][]byte) error {
	if len(keys) <= eraseMost {
		var ranges []pebble.KeyRange
		for _, key := range keys {
			ranges = append(ranges, pebble.KeyRange{Start: key, End: append(slices.Clone(key), 0)})
		}
		return o.compactEach(ctx, ranges)
	}
	err := o.compactEach(ctx, valueRanges(1))
	if errors.Is(err, errCompactionFailed) {
		return o.compactEach(ctx, valueRanges(eraseMost))
	}
	return err
}

// valueRanges splits the table of values into up to 256 parts. Its keys begin with a hash, so the parts are about equal.
func valueRanges(parts int) (ranges []pebble.KeyRange) {
	bounds := tableBounds(fsm.TableValue)
	start := bounds.LowerBound
	for i := 1; i < parts; i++ {
		end := fullKey(fsm.TableValue, []byte{byte(256 * i / parts)})
		ranges, start = append(ranges, pebble.KeyRange{Start: start, End: end}), end
	}
	return append(ranges, pebble.KeyRange{Start: start, End: bounds.UpperBound})
}

// erasedAt is where the rows of an entry begin in tableErased.
func erasedAt(index uint64) []byte {
	return fullKey(tableErased, binary.BigEndian.AppendUint64(nil, index))
}

// erased returns keys of the values that the entries from an index on have destroyed, with their table.
func (r reader) erased(from uint64, most int) (keys [][]byte, err error) {
	bounds := tableBounds(tableErased)
	bounds.LowerBound = erasedAt(from)
	err = r.scan(bounds, func(it *pebble.Iterator) (more bool, err error) {
		keys = append(keys, slices.Clone(it.Key()[1+8:]))
		return len(keys) < most, nil
	})
	return keys, err
}
