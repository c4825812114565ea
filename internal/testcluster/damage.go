package testcluster

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/testdisk"
)

// Damage says where DamageStore puts a bad block.
type Damage struct {
	keys    string // the prefix of the rows that it adds
	deleted bool
	filter  bool
	level0  bool
	realRow bool // the block holds the first of the store's own rows with that prefix
}

var (
	// AmongValues is among live values that nobody reads. The node's next compaction reads it, and fails.
	AmongValues = Damage{keys: string(rune(fsm.TableValue)) + "\xff\xff\xff\xff"}
	// AmongNewValues is the same in level 0, where Pebble cannot work around it.
	AmongNewValues = Damage{keys: AmongValues.keys, level0: true}
	// InDirectory is in a row that a list reads, but no get.
	InDirectory = Damage{keys: string(rune(fsm.TableDirectory)), realRow: true}
	// AmongExpiredRequests is in a deleted range. A scan skips it, but the next compaction does not.
	AmongExpiredRequests = Damage{keys: string(rune(fsm.TableRequestID)) + "\x00\x00\x00\x00", deleted: true}
	// InColdRows is in a table that no compaction reaches, as in a large store.
	InColdRows = Damage{keys: "\xfe"}
	// InColdFilter is in the Bloom filter of such a table, so all rows are readable.
	InColdFilter = Damage{keys: "\xfe", filter: true}
)

// DamageStore gives the store in a stopped node's data directory one bad block, among rows that it adds for that. It compacts the store
// first, so that the next compaction is four flushes away. It returns the table's file name.
func DamageStore(t testing.TB, dataDir string, d Damage) string {
	t.Helper()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(dataDir, "store", "db")
	options := &pebble.Options{DisableWAL: true, DisableAutomaticCompactions: true, Logger: quiet.Library{Log: slog.New(slog.DiscardHandler)}}
	options.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	options.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	db, err := pebble.Open(dir, options)
	must(err)
	compact := func() { must(db.Flush(), db.Compact(t.Context(), nil, []byte{0xff}, false)) }
	compact()
	target, err := d.addRows(db)
	must(err, db.Flush())
	if !d.level0 {
		compact()
	}
	levels, err := db.SSTables(pebble.WithKeyRangeFilter([]byte(d.keys), []byte(d.keys+"1")))
	must(err)
	if d.level0 {
		levels = levels[:1]
	}
	largest := slices.MaxFunc(slices.Concat(levels...), func(a, b pebble.SSTableInfo) int { return cmp.Compare(a.Size, b.Size) })
	if d.deleted {
		must(db.DeleteRange([]byte(d.keys), []byte(d.keys+"1"), pebble.NoSync), db.Flush())
	}
	must(db.Close())

	table := largest.BackingSSTNum.String() + ".sst"
	content, err := os.ReadFile(filepath.Join(dir, table))
	must(err)
	offset := int64(bytes.Index(content, target))
	if d.filter {
		r, err := sstable.NewMemReader(content, sstable.ReaderOptions{})
		must(err)
		layout, err := r.Layout()
		must(err, r.Close())
		offset = int64(layout.Filter[0].Offset)
	}
	testdisk.FlipBit(t, filepath.Join(dir, table), offset)
	return table
}

// addRows adds the filler, and returns the bytes to damage. A real row gets filler on both sides, so that its block has no rows of
// other tables.
func (d Damage) addRows(db *pebble.DB) (target []byte, err error) {
	target, prefixes := []byte("filler 100."), []string{d.keys}
	if d.realRow {
		it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte(d.keys)})
		if err != nil {
			return nil, err
		}
		if it.First() {
			target = bytes.Clone(it.Value())
		}
		if err := it.Close(); err != nil {
			return nil, err
		}
		prefixes = []string{d.keys + "\x00\x00\x00\x00", d.keys + "\xff\xff\xff\xff"}
	}
	for _, prefix := range prefixes {
		for i := range 200 {
			err = errors.Join(err, db.Set(fmt.Appendf(nil, "%s%032d", prefix, i), fmt.Appendf(make([]byte, 1000), "filler %d.", i), pebble.NoSync))
		}
	}
	return target, err
}
