package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/uncached"
)

// reports are the tables that a store has called damaged, once for each time.
type reports struct {
	mu     sync.Mutex
	tables []string
}

func (r *reports) all() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.tables)
}

// reopenDamaged calls damage while the store is closed. From then on, the test fails if the store does.
func (b *bench) reopenDamaged(damage func(dir string)) *reports {
	r := &reports{}
	b.reopen(nil) // which removes the replaced tables
	b.reopen(func(c *Config) {
		damage(filepath.Join(c.Dir, dbDir))
		c.Failed = func(err error) { b.T.Errorf("the store failed: %v", err) }
		c.Damaged = func(table string, _ error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.tables = append(r.tables, table)
		}
	})
	return r
}

func (b *bench) until(what string, done func() bool) {
	b.T.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			b.T.Fatal("timed out waiting for " + what)
		}
	}
}

// addLayer applies an entry, and flushes it.
func (b *bench) addLayer() error {
	b.Index++
	if _, err := b.store.Apply(b.Index, 1, b.Entry(), false); err != nil {
		return err
	}
	return b.store.Flush()
}

func (b *bench) layers() int32 { return b.store.db.Metrics().Levels[0].Sublevels }

// sealedValue returns the key and a part of the row that holds a secret's first version.
func (b *bench) sealedValue(path string) (key, part []byte) {
	record := b.record(agentScope, path)
	key = fullKey(fsm.TableValue, binary.BigEndian.AppendUint64(record[:], 1))
	sealed, closer, err := b.store.db.Get(key)
	b.must(err)
	defer func() { _ = closer.Close() }()
	return key, bytes.Clone(sealed[len(sealed)-32:])
}

// find returns the table in a directory that holds some bytes, or "".
func (b *bench) find(dir string, part []byte) (file string, offset int64) {
	tables, err := tablesIn(dir)
	b.must(err)
	for _, table := range tables {
		content, _ := os.ReadFile(filepath.Join(dir, table)) // Pebble removes replaced tables meanwhile
		if at := bytes.Index(content, part); at >= 0 {
			return filepath.Join(dir, table), int64(at)
		}
	}
	return "", 0
}

// padValues puts a block at each end of the table of values. Open reads those when it scans the neighbouring tables.
func (b *bench) padValues() {
	for _, key := range [][]byte{nil, bytes.Repeat([]byte{0xff}, 40)} {
		b.must(b.store.db.Set(fullKey(fsm.TableValue, key), make([]byte, 8<<10), pebble.NoSync))
	}
}

// withBadValue returns a store with a bad block in the value of the secret "bad". Its table is in level 0, unless it is compacted.
func withBadValue(t *testing.T, compacted bool) (b *bench, table string, r *reports) {
	b = newCluster(t)
	for _, path := range []string{"good", "bad"} {
		b.One(mainID, put(path, agentScope, strings.Repeat("v", 8<<10)), ok)
	}
	b.padValues()
	_, part := b.sealedValue("bad")
	if compacted {
		b.addFiller(1, 1)
	}
	r = b.reopenDamaged(func(dir string) {
		file, offset := b.find(dir, part)
		testdisk.FlipBit(t, file, offset)
		table = filepath.Base(file)
	})
	return b, table, r
}

func TestBadBlockFailsOnlyWhatMeetsIt(t *testing.T) {
	for name, compacted := range map[string]bool{"in level 0": false, "below level 0": true} {
		t.Run(name, func(t *testing.T) {
			b, table, reported := withBadValue(t, compacted)
			began := time.Now()
			for range 2 * healthyLayers {
				b.must(b.addLayer())
			}
			b.until("a compaction to fail", b.store.background.scheduler.hasFailed)
			if got := slices.Compact(reported.all()); !slices.Equal(got, []string{table}) {
				t.Errorf("the store reported %q, want %s", got, table)
			}
			if err := eachLiveRow(t.Context(), b.store.db, func(_, _ []byte) error { return nil }); !errors.Is(err, fsm.ErrCorrupt) {
				t.Errorf("a read of all rows: %v", err)
			}
			b.One(mainID, put("new", agentScope, "v"), ok)
			b.must(b.store.Checkpoint(filepath.Join(t.TempDir(), "checkpoint")))
			if failed, took := b.store.db.Metrics().Compact.FailedCount, time.Since(began); failed > 1+int64(took/minRetryPause) {
				t.Errorf("%d compactions failed in %s", failed, took)
			}

			b.Index++
			if _, err := b.store.Apply(b.Index, 1, b.Entry(b.Access(mainID, get("bad", "", 0))), true); !errors.Is(err, fsm.ErrCorrupt) {
				t.Errorf("an entry that needs the block: %v", err)
			}
		})
	}
}

// TestPauseBlocksNothing: the test would time out if anything waited for the pause.
func TestPauseBlocksNothing(t *testing.T) {
	b, erased := newCluster(t), make(chan error)
	b.One(mainID, put("k", agentScope, "v"), ok)
	b.One(mainID, destroy("k", agentScope, 0), ok)
	pause := func() {
		s := b.store.background.scheduler
		b.until("the turn to compact", func() bool { return s.taken.CompareAndSwap(false, true) })
		s.noteEnd(pebble.CompactionInfo{Err: pebble.ErrCorruption, Duration: time.Hour})
		s.Done()
	}
	pause()
	go func() { erased <- b.store.Erase(t.Context()) }()
	for range 2 * healthyLayers {
		b.must(b.addLayer())
	}
	b.One(mainID, put("listed", agentScope, "v"), ok)
	if page, err := b.list(fsm.ListQuery{Scopes: []string{agentScope}, Prefix: "listed", Limit: 10}); err != nil || len(page.Secrets) != 1 {
		t.Errorf("the list has %d secrets: %v", len(page.Secrets), err)
	}
	b.restore()
	if err := <-erased; err != nil && !errors.Is(err, errReplaced) {
		t.Error(err)
	}
	pause()
	b.must(b.store.Close())
}

// TestCompactionErrorIsRecognized: otherwise background.noteError would pause while Pebble holds its lock. Pebble passes the same error
// to that callback and to the caller of Compact.
func TestCompactionErrorIsRecognized(t *testing.T) {
	b, _, _ := withBadValue(t, true)
	b.must(b.addLayer())
	err := b.store.db.Compact(t.Context(), nil, []byte{0xff}, false)
	if !pebble.IsCorruptionError(err) || !b.store.background.scheduler.failedWith(err) {
		t.Errorf("the compaction failed with %v", damaged(err))
	}
}

// TestBadFooterIsReadAtAPace: Pebble collects statistics of all tables after it opens, and retries until it has them.
func TestBadFooterIsReadAtAPace(t *testing.T) {
	b := newCluster(t)
	b.addFiller(1, 1)
	b.must(b.store.db.Set([]byte{0xfe}, []byte("a table of its own"), pebble.NoSync))
	began := time.Now()
	reported := b.reopenDamaged(func(dir string) {
		file, _ := b.find(dir, []byte("a table of its own"))
		testdisk.FlipBit(t, file, -2)
	})
	b.until("a second try", func() bool { return len(reported.all()) > 1 })
	if took := time.Since(began); took < minRetryPause {
		t.Errorf("Pebble read the table again after %s", took)
	}
}

func TestHealthyStoreWaitsForCompactions(t *testing.T) {
	b, most := newCluster(t), make(chan int32, 1)
	compactions := b.store.background.scheduler
	b.until("the turn to compact", func() bool { return compactions.taken.CompareAndSwap(false, true) })
	go func() {
		layers := int32(0)
		for range 2 * healthyLayers {
			if err := b.addLayer(); err != nil {
				t.Error(err)
			}
			layers = max(layers, b.layers())
		}
		most <- layers
	}()
	b.until("a write to wait", func() bool {
		waits := b.layers() == healthyLayers && !b.store.background.flushed.Load()
		return waits || len(most) > 0
	})
	compactions.Done()
	if layers := <-most; layers != healthyLayers {
		t.Errorf("level 0 had up to %d layers", layers)
	}
}

func TestDamagedStoreFailsOnceLevel0IsFull(t *testing.T) {
	testpace.Costly(t)
	b, _, _ := withBadValue(t, false)
	var err error
	for i := 0; err == nil && i <= damagedLayers; i++ {
		err = b.addLayer()
	}
	if !errors.Is(err, errLevel0Full) || b.layers() != damagedLayers {
		t.Errorf("with %d layers: %v", b.layers(), err)
	}
	b.must(b.store.Close())
}

func TestEraseContinuesPastABadTable(t *testing.T) {
	for name, destroyed := range map[string]int{"one by one": 2, "many": eraseMost + 1} {
		t.Run(name, func(t *testing.T) {
			testpace.Costly(t)
			t.Parallel()
			eraseWithABadTable(t, destroyed)
		})
	}
}

// eraseWithABadTable destroys the value with the lowest key, whose table is damaged, and then those with the highest keys.
func eraseWithABadTable(t *testing.T, destroyed int) {
	b := newCluster(t)
	b.reopen(func(c *Config) { c.tables = 16 << 10 })
	var paths []string
	keys, parts := map[string][]byte{}, map[string][]byte{}
	for n := range 400 {
		path := fmt.Sprint("k", n)
		b.One(mainID, put(path, agentScope, strings.Repeat("v", 8<<10)), ok)
		paths = append(paths, path)
		keys[path], parts[path] = b.sealedValue(path)
	}
	slices.SortFunc(paths, func(x, y string) int { return bytes.Compare(keys[x], keys[y]) })
	b.padValues()
	b.addFiller(0, 0)
	first, last, dir := paths[0], paths[len(paths)-1], filepath.Join(b.store.cfg.Dir, dbDir)
	b.reopenDamaged(func(string) {
		file, offset := b.find(dir, parts[first])
		testdisk.FlipBit(t, file, offset)
	})
	for _, path := range append([]string{first}, paths[len(paths)-destroyed+1:]...) {
		b.One(mainID, destroy(path, agentScope, 0), ok)
	}
	if err := b.store.Erase(t.Context()); !errors.Is(err, fsm.ErrCorrupt) {
		t.Errorf("Erase hides that a value is left: %v", err)
	}
	b.until("the last value to leave the files", func() bool {
		file, _ := b.find(dir, parts[last])
		return file == ""
	})
	if b.store.Erasable() {
		t.Error("the store would try again at once, and flush each time")
	}
	b.must(b.store.Scrub(t.Context(), uncached.Unlimited, func(string, error) {}))
	if !b.store.Erasable() {
		t.Error("the store has forgotten the value that is left")
	}
}

// TestEraseGivesUpBehindFailingCompactions: Pebble starts no other compaction while level 0 needs one.
func TestEraseGivesUpBehindFailingCompactions(t *testing.T) {
	testpace.Costly(t)
	b, _, _ := withBadValue(t, false)
	for range healthyLayers {
		b.must(b.addLayer())
	}
	b.One(mainID, destroy("good", agentScope, 0), ok)
	if err := b.store.Erase(t.Context()); !errors.Is(err, fsm.ErrCorrupt) {
		t.Error(err)
	}
}
