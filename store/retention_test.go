package store

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const unit = audit.RemovalUnit

// auditRows applies accesses until there are so many audit rows, a day's in each thousand.
func (b *bench) auditRows(n uint64) {
	b.T.Helper()
	for b.State().Size < n {
		b.Now += int64(24 * time.Hour)
		accesses := make([]*fsmpb.Access, min(n-b.State().Size, 1000))
		for i := range accesses {
			accesses[i] = b.Access([]string{mainID, researID}[i%2], get("missing", "", 0))
		}
		b.All(none, accesses...)
	}
}

// remove archives all rows, and removes those before one.
func (b *bench) remove(rows uint64) {
	b.T.Helper()
	b.One(fsmtest.Auditor, fsmtest.AuditArchived(b.State().Size), ok)
	b.Now += int64(8 * 24 * time.Hour)
	b.One(nodeID, fsmtest.AuditRemove(rows, b.Now-int64(8*24*time.Hour)), ok)
}

func (b *bench) root(size uint64) [32]byte {
	b.T.Helper()
	root, err := b.store.Root(size)
	if err != nil {
		b.T.Fatalf("root at %d: %v", size, err)
	}
	return root
}

// query reads the oldest rows again and again until stop: a removal meanwhile must not look like damage.
func (b *bench) query() (stop func()) {
	ctx, cancel := context.WithCancel(b.T.Context())
	begun, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for n := 0; ctx.Err() == nil; n++ {
			q := audit.Query{Caller: []string{"", mainID}[n%2], Size: b.State().Size, Limit: 10, ScanMax: 100}
			if page, err := b.store.QueryRows(b.T.Context(), q); err != nil || len(page.Rows) != 10 {
				b.T.Errorf("amid a removal: %d rows, %v", len(page.Rows), err)
			}
			if n == 10 {
				close(begun)
			}
		}
	}()
	<-begun
	return func() { cancel(); <-done }
}

// recorder keeps the log.
type recorder struct {
	fsmtest.Machine
	log [][]byte // by index, from 1
}

func (r *recorder) Apply(index, term uint64, data []byte, capture bool) ([]*fsmpb.Result, error) {
	r.log = append(r.log, data)
	return r.Machine.Apply(index, term, data, capture)
}

// TestRemovedRows: what is removed is gone from the disk, and everything about later rows goes on as it was, also after a
// restart, and in a fresh node that gets a snapshot.
func TestRemovedRows(t *testing.T) {
	testpace.Costly(t)
	b := newCluster(t)
	b.Set("audit_keep", "168h")
	b.auditRows(unit + 300)
	b.auditRows(2*unit + 777)
	sizes := []uint64{3 * audit.TileWidth, unit, unit + 1, unit + 300, 2*unit - 1, 2*unit + 700}
	roots := map[uint64][32]byte{}
	for _, n := range sizes {
		roots[n] = b.root(n)
	}
	row, proof, err := b.store.Prove(t.Context(), unit+5, 2*unit)
	if err != nil {
		t.Fatal(err)
	}
	stop := b.query()
	b.remove(unit)
	stop()
	check := func(when string) {
		t.Helper()
		for _, n := range sizes {
			if got := b.root(n); got != roots[n] {
				t.Fatalf("%s: another root at %d", when, n)
			}
		}
		if _, err := b.store.Root(unit - 1); !errors.Is(err, audit.ErrRemoved) {
			t.Errorf("%s: the root of removed rows: %v", when, err)
		}
		if _, _, err := b.store.Prove(t.Context(), unit-1, 2*unit); !errors.Is(err, audit.ErrRemoved) {
			t.Errorf("%s: a removed row is proved: %v", when, err)
		}
		again, hashes, err := b.store.Prove(t.Context(), unit+5, 2*unit)
		if err != nil || string(again) != string(row) || len(hashes) != len(proof) {
			t.Errorf("%s: another proof, %v", when, err)
		}
		for _, q := range []audit.Query{{}, {Caller: mainID}, {Path: "missing"}, {Since: 1}} {
			q.Size, q.Limit, q.ScanMax = b.State().Size, 1, 1000
			page, err := b.store.QueryRows(t.Context(), q)
			if err != nil || page.Removed != unit || len(page.Rows) != 1 {
				t.Fatalf("%s: %d rows from %d on, %v", when, len(page.Rows), page.Removed, err)
			}
			if first, err := audit.DecodeRow(page.Rows[0]); err != nil || first.Index < unit || first.Index > unit+1 {
				t.Errorf("%s: the first row is %d, %v", when, first.Index, err)
			}
		}
		later := audit.Query{Since: b.Now - int64(9*24*time.Hour), Size: b.State().Size, Limit: 1, ScanMax: 1000}
		if page, err := b.store.QueryRows(t.Context(), later); err != nil || page.Removed != 0 {
			t.Errorf("%s: a query of the last days reaches back to %d, %v", when, page.Removed, err)
		}
	}
	check("removed")
	b.reopen(nil)
	check("opened again")
	b.restore()
	check("as a snapshot")
}

// TestQueryPaysForRuns: who asks for few rows among many looks into each run of the index. That counts, and a page ends.
func TestQueryPaysForRuns(t *testing.T) {
	testpace.Costly(t)
	b := newCluster(t)
	b.One(otherID, get("first", "", 0), none)
	b.auditRows(3 * runRows)
	b.One(otherID, get("last", "", 0), none)
	q := audit.Query{Caller: otherID, Size: b.State().Size, Limit: 10, ScanMax: runLooks}
	rows, pages := 0, 0
	for done := false; !done; pages++ {
		page, err := b.store.QueryRows(t.Context(), q)
		if err != nil || page.Looked > 3*runLooks {
			t.Fatalf("page %d looks at %d rows, %v", pages, page.Looked, err)
		}
		if !page.Done && page.Looked < runLooks {
			t.Errorf("page %d counts for %d rows", pages, page.Looked)
		}
		rows, done, q.From = rows+len(page.Rows), page.Done, page.Next
	}
	if rows != 2 || pages != 2 {
		t.Errorf("%d rows on %d pages", rows, pages)
	}
}

// TestKillAmidRemoval: a store that was killed right after it removed rows has removed them, or does so again.
func TestKillAmidRemoval(t *testing.T) {
	testpace.Costly(t)
	b := newBench(t)
	r := &recorder{Machine: b.store}
	b.Machine = r
	b.Begin()
	b.Set("audit_keep", "168h")
	b.auditRows(unit + 300)
	if err := b.store.flush(); err != nil {
		t.Fatal(err)
	}
	b.remove(unit)
	unflushed, flushed := t.TempDir(), t.TempDir()
	if err := os.CopyFS(unflushed, os.DirFS(b.store.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	if err := b.store.flush(); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(flushed, os.DirFS(b.store.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	b.auditRows(unit + 900)
	for dir, removed := range map[string]uint64{unflushed: 0, flushed: unit} {
		s := openStore(t, Config{Dir: dir, Keys: b.Keys})
		if got := s.State().RemovedRows; got != removed {
			t.Errorf("%d rows are removed after the kill, not %d", got, removed)
		}
		for i, data := range r.log {
			if _, err := s.Apply(uint64(i+1), 1, data, false); err != nil {
				t.Fatal(err)
			}
		}
		got, err := s.Root(s.State().Size)
		if err != nil || got != b.root(b.State().Size) || s.State().RemovedRows != unit {
			t.Errorf("after the rest of the log: another root, or %d rows removed, %v", s.State().RemovedRows, err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDiskLevelsOff: once as many rows are removed as are added, the disk holds no more.
func TestDiskLevelsOff(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes many rows")
	}
	b := newCluster(t)
	b.Set("audit_keep", "168h")
	var used []int64
	for n := uint64(1); n <= 8; n++ {
		b.auditRows(n*unit + 100)
		begin := time.Now()
		if n > 2 {
			b.remove((n - 2) * unit)
		}
		took := time.Since(begin)
		// The database merges its files when it wants to. That is more than such small ones hold.
		if err := errors.Join(b.store.flush(), b.store.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false)); err != nil {
			t.Fatal(err)
		}
		used = append(used, size(t, b.store.cfg.Dir))
		t.Logf("%d rows written, %d kept: %d MiB on disk; the removal took %s", b.State().Size, b.State().Size-b.State().RemovedRows, used[n-1]>>20, took)
	}
	for deadline := time.Now().Add(time.Minute); size(t, b.store.cfg.Dir) > used[2]*5/4; runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatalf("the disk holds %d bytes, after %d", used[7], used[2])
		}
	}
}

func size(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	if err := filepath.WalkDir(dir, func(_ string, f os.DirEntry, err error) error {
		if err != nil || f.IsDir() {
			return err
		}
		info, err := f.Info()
		if err == nil {
			bytes += info.Size()
		}
		return nil // the database removes files meanwhile
	}); err != nil {
		t.Fatal(err)
	}
	return bytes
}
