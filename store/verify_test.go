package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/uncached"
)

func (b *bench) must(errs ...error) {
	b.T.Helper()
	if err := errors.Join(errs...); err != nil {
		b.T.Fatal(err)
	}
}

func fillerKey(i int) []byte { return fmt.Appendf(nil, "V%08d", i) }

// addFiller adds rows of a size, and compacts the store.
func (b *bench) addFiller(rows, size int) {
	for i := range rows {
		b.must(b.store.db.Set(fillerKey(i), fmt.Appendf(make([]byte, size), "filler %d.", i), pebble.NoSync))
	}
	b.must(b.store.flush(), b.store.db.Compact(b.T.Context(), nil, []byte{0xff}, false))
}

// damageFiller flips a bit in the filler row 50, and returns the name of its table.
func (b *bench) damageFiller(dir string) string {
	tables, err := tablesIn(dir)
	b.must(err)
	for _, table := range tables {
		content, err := os.ReadFile(filepath.Join(dir, table))
		b.must(err)
		if at := bytes.Index(content, []byte("filler 50.")); at >= 0 {
			testdisk.FlipBit(b.T, filepath.Join(dir, table), int64(at))
			return table
		}
	}
	b.T.Fatal("no table has the row")
	return ""
}

func (b *bench) rowsIn(dir string) (rows []string) {
	b.must(readCheckpoint(dir, func(db *pebble.DB, _ []string) error {
		return eachLiveRow(b.T.Context(), db, func(key, value []byte) error {
			rows = append(rows, string(key), string(value))
			return nil
		})
	}))
	return rows
}

// TestOnlyPlainTables pins what Verify and Scrub rely on. With other options, large values would go into blob files, and a deleted range
// would leave virtual tables. Pebble's check of a table also skips value blocks.
func TestOnlyPlainTables(t *testing.T) {
	b := newCluster(t)
	b.addFiller(100, 64<<10)
	b.addFiller(100, 64<<10)
	b.must(b.store.db.DeleteRange([]byte{0}, fillerKey(60), pebble.NoSync), b.store.flush())
	levels, err := b.store.db.SSTables(pebble.WithProperties())
	b.must(err)
	for _, table := range slices.Concat(levels...) {
		if p := table.Properties; table.Virtual || p.NumValuesInBlobFiles > 0 || p.NumValueBlocks > 0 {
			t.Errorf("table %s (virtual: %t): %s", table.FileNum, table.Virtual, p)
		}
	}
	o := pebbleOptions(tableSize, b.store.log, b.store.newBackground())
	o.EnsureDefaults()
	excises := o.Experimental.EnableDeleteOnlyCompactionExcises != nil && o.Experimental.EnableDeleteOnlyCompactionExcises()
	if excises || o.Experimental.ValueSeparationPolicy().Enabled {
		t.Error("Pebble may make virtual tables or blob files")
	}
}

// TestNoDamagedManifestChangesTheState: Pebble alone opens an earlier state after most of these flips.
func TestNoDamagedManifestChangesTheState(t *testing.T) {
	b := newCluster(t)
	b.must(b.store.flush())
	b.Do()
	dir := filepath.Join(t.TempDir(), "checkpoint")
	want := b.checkpoint(dir)
	manifests, _ := filepath.Glob(filepath.Join(dir, "MANIFEST-*"))
	info, err := os.Stat(manifests[0])
	b.must(err)
	older := 0
	for at := int64(0); at < info.Size(); at += 5 {
		testdisk.FlipBit(t, manifests[0], at)
		if got, err := Inspect(dir, b.store.codec.keys); err == nil && got.Index < want.Index {
			older++
		}
		if err := Verify(t.Context(), dir, b.store.codec.keys); !errors.Is(err, fsm.ErrCorrupt) {
			t.Fatalf("a bit flipped at %d: %v", at, err)
		}
		if err := b.store.Restore(dir); !errors.Is(err, fsm.ErrCorrupt) {
			t.Fatalf("a bit flipped at %d, and the store took it: %v", at, err)
		}
		testdisk.FlipBit(t, manifests[0], at)
	}
	if older == 0 {
		t.Error("no flip gave an earlier state, so the test shows nothing")
	}
	b.must(Verify(t.Context(), dir, b.store.codec.keys))
}

func TestEveryByteOfATableIsChecked(t *testing.T) {
	b := newCluster(t)
	b.must(b.store.db.DeleteRange(fillerKey(0), fillerKey(1), pebble.NoSync))
	b.Do()
	dir := filepath.Join(t.TempDir(), "checkpoint")
	b.checkpoint(dir)
	tables, err := tablesIn(dir)
	b.must(err)
	for _, table := range tables {
		content, err := os.ReadFile(filepath.Join(dir, table))
		b.must(err, checkBlocks(content))
		for at := 0; at < len(content); at += 3 {
			if content[at] ^= 4; checkBlocks(content) == nil {
				t.Errorf("a bit flipped at %d of %d bytes goes unnoticed", at, len(content))
			}
			content[at] ^= 4
		}
	}
}

// withDeletedRange makes a checkpoint whose filler rows up to 100 are deleted, but still in a table. Its live rows need two flushes.
func withDeletedRange(t *testing.T, parent string) (b *bench, dir string) {
	b, dir = newCluster(t), filepath.Join(parent, "checkpoint")
	b.addFiller(700, 8<<10)
	b.must(b.store.db.DeleteRange(fillerKey(0), fillerKey(100), pebble.NoSync))
	b.checkpoint(dir)
	return b, dir
}

func TestRepairKeepsEveryLiveRow(t *testing.T) {
	b, dir := withDeletedRange(t, t.TempDir())
	want, table := b.rowsIn(dir), b.damageFiller(dir)
	if repaired, err := Repair(t.Context(), dir, b.store.codec.keys); err != nil || !slices.Equal(repaired, []string{table}) {
		t.Fatalf("repaired %q: %v", repaired, err)
	}
	if !slices.Equal(b.rowsIn(dir), want) {
		t.Error("the rows have changed")
	}
	if left, _ := os.ReadDir(filepath.Dir(dir)); len(left) != 1 {
		t.Errorf("files are left: %v", left)
	}
	b.must(b.store.Restore(dir))
	b.addFiller(100, 1) // compacts all tables
}

func TestRepairNamesTheRoomThatItNeeds(t *testing.T) {
	disk := t.TempDir()
	testdisk.Mount(t, disk, 8)
	b, dir := withDeletedRange(t, disk)
	b.damageFiller(dir)
	if _, err := Repair(t.Context(), dir, b.store.codec.keys); err == nil || !strings.Contains(err.Error(), "needs 70 MiB, but only 2 MiB are free") {
		t.Error(err)
	}
}

func TestRepairDropsNoLiveRow(t *testing.T) {
	b, dir := newCluster(t), filepath.Join(t.TempDir(), "checkpoint")
	b.addFiller(100, 1000)
	b.checkpoint(dir)
	table := b.damageFiller(dir)
	_, err := Repair(t.Context(), dir, b.store.codec.keys)
	if bad, ok := errors.AsType[*TableError](err); !ok || bad.Repairable || !slices.Equal(bad.Tables, []string{table}) {
		t.Error(err)
	}
}

// TestTruncatedTableIsNoDamagedManifest: no new checkpoint can help, so the node must learn which table it is.
func TestTruncatedTableIsNoDamagedManifest(t *testing.T) {
	b, dir := newCluster(t), filepath.Join(t.TempDir(), "checkpoint")
	b.addFiller(100, 1000)
	linked := filepath.Join(t.TempDir(), "earlier") // it has only the live tables
	b.checkpoint(linked)
	table := b.damageFiller(linked)
	b.must(os.Truncate(filepath.Join(linked, table), 1000), b.store.Checkpoint(dir))
	err := Verify(t.Context(), dir, b.store.codec.keys)
	if bad, ok := errors.AsType[*TableError](err); !ok || bad.Repairable || !slices.Equal(bad.Tables, []string{table}) {
		t.Error(err)
	}
	if b.store.ManifestIsDamaged() {
		t.Error("the store blames its MANIFEST")
	}
}

// TestUnreadableExpiryQueueIsDue: a leader that took it for empty would leave expired values on all nodes.
func TestUnreadableExpiryQueueIsDue(t *testing.T) {
	b := newCluster(t)
	b.must(b.store.db.Set(fullKey(fsm.TableExpiry, make([]byte, 8)), []byte("filler 50."), pebble.NoSync), b.store.flush())
	b.damageFiller(filepath.Join(b.store.cfg.Dir, dbDir))
	if due := b.store.FirstDue(); due == 0 || due > b.store.State().Time {
		t.Errorf("the first is due at %d, and the cluster's time is %d", due, b.store.State().Time)
	}
}

// TestScrubIgnoresReplacedTables: the scrub finds its first table damaged, and meanwhile a compaction replaces the second.
func TestScrubIgnoresReplacedTables(t *testing.T) {
	b := newCluster(t)
	b.addFiller(100, 1000)
	b.reopen(nil) // which removes the replaced tables
	want, db := b.damageFiller(filepath.Join(b.store.cfg.Dir, dbDir)), b.store.db
	rewriteLast := func() {
		b.must(db.Set([]byte{0xfe}, nil, pebble.NoSync), b.store.flush(), db.Compact(t.Context(), []byte{0xfe}, []byte{0xff}, false))
	}
	rewriteLast()
	_, before, err := b.store.liveTables()
	var found []string
	b.must(err, b.store.Scrub(t.Context(), uncached.Unlimited, func(table string, _ error) {
		found = append(found, table)
		rewriteLast()
		b.must(os.RemoveAll(filepath.Join(b.store.cfg.Dir, dbDir, before[1]))) // Pebble does that a moment later
	}))
	if !slices.Equal(found, []string{want}) || b.store.broken.isSet() {
		t.Errorf("found %q, want %s; the store's error: %v", found, want, b.store.broken.err)
	}
}
