package store

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/uncached"
)

// onBtrfs returns a store, and a function that makes reads of a sector of its disk fail with EIO.
func onBtrfs(t *testing.T) (b *bench, breakSector func(file string, offset int64)) {
	testpace.Costly(t)
	disk := t.TempDir()
	image := testdisk.MountBtrfs(t, disk)
	b = newBench(t)
	b.reopen(func(c *Config) { c.Dir = filepath.Join(disk, "store") })
	b.Begin()
	return b, func(file string, offset int64) {
		testdisk.BreakSector(t, image, file, offset)
		testdisk.Evict(t, file)
	}
}

func TestBadSectorFailsOnlyWhatMeetsIt(t *testing.T) {
	b, breakSector := onBtrfs(t)
	b.addFiller(100, 1000)
	var table string
	reported := b.reopenDamaged(func(dir string) {
		file, offset := b.find(dir, []byte("filler 50."))
		breakSector(file, offset)
		table = filepath.Base(file)
	})
	if _, err := (reader{b.store.db, b.store.codec}).raw(fillerKey(50)); !errors.Is(err, fsm.ErrCorrupt) || !slices.Contains(reported.all(), table) {
		t.Errorf("the read failed with %v, and the store reported %q", err, reported.all())
	}
	for range 2 * healthyLayers {
		b.must(b.addLayer())
	}
	b.until("a compaction to fail", b.store.background.scheduler.hasFailed)
	b.One(mainID, put("k", agentScope, "v"), ok)
}

// TestBadSectorInAFilter: all rows are readable, but a backup copies whole files.
func TestBadSectorInAFilter(t *testing.T) {
	b, breakSector := onBtrfs(t)
	for i := range 20_000 { // so that the filter has sectors of its own
		b.must(b.store.db.Set(fillerKey(i), nil, pebble.NoSync))
	}
	b.addFiller(100, 1)
	dir := filepath.Join(filepath.Dir(b.store.cfg.Dir), "checkpoint")
	b.checkpoint(dir)
	file, _ := b.find(dir, []byte("filler 50."))
	content, err := os.ReadFile(file)
	b.must(err)
	table, err := sstable.NewMemReader(content, sstable.ReaderOptions{})
	b.must(err)
	layout, err := table.Layout()
	b.must(err, table.Close())
	breakSector(file, int64(layout.Filter[0].Offset+layout.Filter[0].Length/2))
	b.rowsIn(dir)
	err = Verify(t.Context(), dir, b.store.codec.keys)
	if bad, ok := errors.AsType[*TableError](err); !ok || bad.Repairable || !strings.Contains(err.Error(), "no backup or snapshot can copy it") {
		t.Error(err)
	}
}

func TestUnreadableManifestIsDamage(t *testing.T) {
	manifestOf := func(b *bench) string {
		files, err := filepath.Glob(filepath.Join(b.store.cfg.Dir, dbDir, "MANIFEST-*"))
		b.must(err)
		return files[len(files)-1]
	}
	check := func(t *testing.T, b *bench, want bool) {
		t.Helper()
		var found []string
		b.must(b.store.Scrub(t.Context(), uncached.Unlimited, func(file string, _ error) { found = append(found, file) }))
		err := b.store.Checkpoint(filepath.Join(t.TempDir(), "checkpoint"))
		if slices.Contains(found, Manifest) != want || b.store.ManifestIsDamaged() != want || errors.Is(err, fsm.ErrCorrupt) != want {
			t.Errorf("the scrub found %q, and the checkpoint %v", found, err)
		}
	}
	t.Run("missing", func(t *testing.T) {
		b := newCluster(t)
		manifest := manifestOf(b)
		b.must(os.Rename(manifest, manifest+".aside"))
		check(t, b, true)
		b.must(os.Rename(manifest+".aside", manifest))
		check(t, b, false)
	})
	t.Run("bad sector", func(t *testing.T) {
		b, breakSector := onBtrfs(t)
		for info, err := os.Stat(manifestOf(b)); err == nil && info.Size() < 4096; info, err = os.Stat(manifestOf(b)) {
			b.must(b.addLayer()) // until Pebble no longer writes to the first sector
		}
		breakSector(manifestOf(b), 0)
		check(t, b, true)
	})
	t.Run("not another error", func(t *testing.T) {
		b := newCluster(t)
		if err := b.store.Checkpoint(filepath.Join(manifestOf(b), "checkpoint")); err == nil || b.store.ManifestIsDamaged() {
			t.Errorf("a checkpoint below a file: %v", err)
		}
	})
}
