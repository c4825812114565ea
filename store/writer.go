package store

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

var deterministic = proto.MarshalOptions{Deterministic: true}

// scratchSize is room for the encoded rows of most entries, in bytes.
const scratchSize = 128 << 10

// cache is what Apply keeps in memory of the database between two entries.
type cache struct {
	current  currentVersions
	rows     *rowCache
	requests requestFilter
	scratch  []byte // empty; each writer encodes its rows into the capacity, over those of the one before
}

func newCache(requests requestFilter) *cache {
	return &cache{current: currentVersions{}, rows: newRowCache(), requests: requests, scratch: make([]byte, 0, scratchSize)}
}

// writer is the transaction of one entry. It buffers writes in memory until commit, and its reads see them.
type writer struct {
	reader
	cache   *cache
	pending map[rowID][]byte // nil: deleted
	room    []byte           // empty, with the capacity that follows the last encoded row
	ranges  []deletion
	written []rowID  // the keys of pending, once it has committed
	erased  [][]byte // those of them that are to leave the disk soon
	failed  error    // the first error
}

// deletion is of the rows of a table from one key to before another.
type deletion struct {
	table        fsm.Table
	from, before []byte
}

func newWriter(r reader, c *cache) *writer {
	return &writer{reader: r, cache: c, pending: map[rowID][]byte{}, room: c.scratch}
}

func (w *writer) fail(err error) {
	if w.failed == nil {
		w.failed = err
	}
}

// Get implements fsm.Tx, as the exported methods below do.
func (w *writer) Get(t fsm.Table, key []byte, m proto.Message) bool {
	row := w.row(t, key)
	if row == nil || m == nil {
		return row != nil
	}
	if err := decode(row, m); err != nil {
		w.fail(err)
		return false
	}
	return true
}

// row is an opened row, or nil where there is none.
func (w *writer) row(t fsm.Table, key []byte) []byte {
	id := rowID{t, string(key)}
	if row, ok := w.pending[id]; ok {
		return row
	}
	if t == fsm.TableRequestID && !w.cache.requests.mayContain(key) {
		return nil
	}
	if row, ok := w.cache.rows.get(id); ok {
		return row
	}
	row, err := w.raw(fullKey(t, key))
	if err != nil {
		w.fail(err)
		return nil
	}
	w.cache.rows.put(rowID{t, string(key)}, row) // not id, or every read would allocate it
	return row
}

// Current is from memory where currentVersions has it.
func (w *writer) Current(record []byte) *fsmpb.Head {
	if h := w.cache.current.head(record); h != nil {
		return h
	}
	var h fsmpb.Head
	if !w.Get(fsm.TableHead, record, &h) {
		return nil
	}
	w.cache.current.keep(record, &h)
	return &h
}

// Set a row.
func (w *writer) Set(t fsm.Table, key []byte, m proto.Message) {
	row, err := deterministic.MarshalAppend(w.room, m)
	if err != nil {
		w.fail(fmt.Errorf("%w: a row cannot be encoded", fsm.ErrCorrupt))
		return
	}
	w.room = row[len(row):]
	if h, ok := m.(*fsmpb.Head); ok {
		w.cache.current.keep(key, h)
	}
	w.pending[rowID{t, string(key)}] = row
}

// Delete a row; heads are never deleted.
func (w *writer) Delete(t fsm.Table, key []byte) { w.pending[rowID{t, string(key)}] = nil }

// Erase a row.
func (w *writer) Erase(t fsm.Table, key []byte) {
	w.Delete(t, key)
	w.erased = append(w.erased, fullKey(t, key))
}

// DeleteBefore deletes the rows of a table below a key, at commit. Reads in this entry still see them.
func (w *writer) DeleteBefore(t fsm.Table, key []byte) { w.deleteRange(t, nil, slices.Clone(key)) }

func (w *writer) deleteRange(t fsm.Table, from, before []byte) {
	w.ranges = append(w.ranges, deletion{t, from, before})
}

// Due walks the table in the order of time.
func (w *writer) Due(by int64, most int) (keys [][]byte, more bool) {
	bounds := tableBounds(fsm.TableExpiry)
	bounds.UpperBound = binary.BigEndian.AppendUint64([]byte{byte(fsm.TableExpiry)}, uint64(by)+1)
	if err := w.scan(bounds, func(it *pebble.Iterator) (bool, error) {
		if row, changed := w.pending[rowID{fsm.TableExpiry, string(it.Key()[1:])}]; changed && row == nil {
			return true, nil
		}
		if more = len(keys) == most; !more {
			keys = append(keys, slices.Clone(it.Key()[1:]))
		}
		return !more, nil
	}); err != nil {
		w.fail(err)
	}
	return keys, more
}

// commit writes everything in one batch. It is not synced: the raft log is.
func (w *writer) commit(db *pebble.DB) error {
	if w.failed != nil {
		return w.failed
	}
	batch := db.NewBatch()
	defer func() { _ = batch.Close() }()
	w.written = slices.SortedFunc(maps.Keys(w.pending), rowID.compare) // neighbours are found faster
	for _, id := range w.written {
		if err := w.stage(batch, fullKey(id.table, []byte(id.key)), w.pending[id]); err != nil {
			return err
		}
	}
	for _, d := range w.ranges {
		if err := batch.DeleteRange(fullKey(d.table, d.from), fullKey(d.table, d.before), nil); err != nil {
			return fmt.Errorf("write store: %w", err)
		}
		if d.table == fsm.TableRequestID {
			w.cache.requests.forget(d.before)
		}
	}
	if err := db.Apply(batch, pebble.NoSync); err != nil {
		return fmt.Errorf("write store: %w", err)
	}
	for _, id := range w.written {
		if id.table == fsm.TableRequestID {
			w.cache.requests.add([]byte(id.key))
		}
		w.cache.rows.written(id, w.pending[id])
	}
	return nil
}

// stage adds a sealed row to the batch, or its deletion if the row is nil.
func (w *writer) stage(batch *pebble.Batch, key, row []byte) error {
	if row == nil {
		return batch.Delete(key, nil)
	}
	sealed, err := w.codec.seal(key, row)
	if err != nil {
		return err
	}
	return batch.Set(key, sealed, nil)
}

var _ fsm.Tx = (*writer)(nil)
