package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store/storepb"
)

// fill makes a store with n rows beside the bootstrap's.
func (b *bench) fill(n int) {
	b.T.Helper()
	callers := []string{mainID, researID, otherID}
	for i := 0; i < n; {
		var accesses []*fsmpb.Access
		for range min(1+rand.IntN(40), n-i) {
			path := fmt.Sprintf("k/%d", rand.IntN(20))
			caller := callers[rand.IntN(len(callers))]
			a := get(path, "", 0)
			if rand.IntN(3) == 0 {
				a = put(path, "spiffe://hexr.cloud/agent/acme/bot/*", "v")
			}
			accesses = append(accesses, b.Access(caller, a))
			i++
		}
		b.Do(accesses...)
	}
}

// TestQueries compares queries with a search through all rows, over runs of
// postings and what fills one, and after the store was opened again.
func TestQueries(t *testing.T) {
	b := newCluster(t)
	b.fill(runRows + 300)
	queries := 100
	if testing.Short() {
		queries = 10
	}
	for _, reopen := range []bool{false, true} {
		if reopen {
			b.reopen(nil)
		}
		all, err := b.store.Rows(t.Context(), 0, 1<<20)
		if err != nil || uint64(len(all)) != b.State().Size {
			t.Fatalf("%d rows, %v", len(all), err)
		}
		rows := make([]audit.Row, len(all))
		for i := range all {
			if rows[i], err = audit.DecodeRow(all[i]); err != nil {
				t.Fatal(err)
			}
		}
		for range queries {
			q := audit.Query{Size: b.State().Size, Limit: 10 + rand.IntN(50), ScanMax: 100 + rand.IntN(4000), From: uint64(rand.IntN(len(all)))}
			if rand.IntN(2) == 0 {
				q.Caller = []string{mainID, researID, "spiffe://hexr.cloud/agent/acme/nobody/main"}[rand.IntN(3)]
			}
			if rand.IntN(2) == 0 {
				q.Path = fmt.Sprintf("k/%d", rand.IntN(21))
			}
			if rand.IntN(3) == 0 {
				q.Outcome = audit.Denied
			}
			if rand.IntN(3) == 0 {
				q.Since = fsmtest.Start + int64(rand.IntN(int(b.Now-fsmtest.Start)))
			}
			if rand.IntN(3) == 0 {
				q.Until = fsmtest.Start + int64(rand.IntN(int(b.Now-fsmtest.Start)))
			}
			compareQuery(t, b.store, q, all, rows)
		}
	}
}

func compareQuery(t *testing.T, s *Store, q audit.Query, all [][]byte, rows []audit.Row) {
	t.Helper()
	var want [][]byte
	for i := q.From; i < uint64(len(all)); i++ {
		if row := &rows[i]; q.Selects(row) && row.Time >= q.Since && (q.Until == 0 || row.Time < q.Until) {
			want = append(want, all[i])
		}
	}
	var got [][]byte
	for range 10_000 {
		page, err := s.QueryRows(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, page.Rows...)
		if q.From = page.Next; page.Done {
			break
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%+v: %d rows, want %d", q, len(got), len(want))
	}
	for i := range got {
		if !bytes.Equal(got[i], want[i]) {
			t.Fatalf("%+v: row %d differs", q, i)
		}
	}
}

// TestCrashLeavesAPrefix kills the store without a flush, at many points: what is
// there again is the state after some earlier entry, and replaying the rest
// gives the same root.
func TestCrashLeavesAPrefix(t *testing.T) {
	b := newBench(t)
	b.N = 0
	log := [][]byte{b.FirstEntry()}
	for range 60 {
		b.Now++
		log = append(log, b.Entry(b.Access(mainID, put("k", agentScope, "v")), b.Access(mainID, get("k", "", 0))))
	}
	for i, data := range log {
		if _, err := b.store.Apply(uint64(i+1), 1, data, false); err != nil {
			t.Fatal(err)
		}
		if i == 20 || i == 40 {
			if err := b.store.flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	crashed := b.afterCrash()
	at := crashed.State().Index
	if at == 0 || at >= uint64(len(log)) {
		t.Fatalf("the crashed store is at %d of %d", at, len(log))
	}
	for i, data := range log {
		results, err := crashed.Apply(uint64(i+1), 1, data, false)
		if err != nil {
			t.Fatal(err)
		}
		if skipped := results == nil; skipped != (uint64(i+1) <= at) {
			t.Fatalf("entry %d, store at %d: skipped %t", i+1, at, skipped)
		}
	}
	want, err1 := b.store.Root(b.State().Size)
	got, err2 := crashed.Root(crashed.State().Size)
	if want != got || err1 != nil || err2 != nil {
		t.Fatal("the replayed store has another root", err1, err2)
	}
}

// afterCrash opens what a crash would leave now: a copy of the files of a store that runs.
func (b *bench) afterCrash() *Store {
	b.T.Helper()
	dir := b.T.TempDir()
	if err := os.CopyFS(dir, os.DirFS(b.store.cfg.Dir)); err != nil {
		b.T.Fatal(err)
	}
	crashed := openStore(b.T, Config{Dir: dir, Keys: b.Keys})
	b.T.Cleanup(func() { _ = crashed.Close() })
	return crashed
}

// TestCrashKeepsMembersAndKeys: a node uses them before it has a leader, so it can't wait for raft to apply them again.
func TestCrashKeepsMembersAndKeys(t *testing.T) {
	for name, change := range map[string]func(*bench){
		"a join":          func(b *bench) { b.Set("join_without_token", "true"); b.Join("n2") },
		"a configuration": func(b *bench) { b.Configure("n1") },
		"a key":           func(b *bench) { b.One(operID, fsmtest.AddKey(value, 7), ok) },
	} {
		b := newCluster(t)
		change(b)
		if got, want := b.afterCrash().State(), b.State(); got.Index != want.Index || got.Configuration.GetIndex() != want.Configuration.GetIndex() {
			t.Errorf("a crash takes back %s", name)
		}
	}
}

// TestCrashKeepsResealedRows: once the store is done with an old key, its node tells the cluster so.
func TestCrashKeepsResealedRows(t *testing.T) {
	b := newCluster(t)
	b.activateIn(seal.StorageKey, 7)
	for done := false; !done; {
		var err error
		if done, err = b.store.Reseal(); err != nil {
			t.Fatal(err)
		}
	}
	if got := keysOf(t, b.afterCrash()); len(got) != 1 || got[7] == 0 {
		t.Errorf("rows by key: %v", got)
	}
}

func TestSealedRowsAreBoundToTheirPlace(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("a", agentScope, "first"), ok)
	b.One(mainID, put("b", agentScope, "second"), ok)
	row := func(path string) []byte {
		key := b.record(agentScope, path)
		return fullKey(fsm.TableHead, key[:])
	}
	sealed, closer, err := b.store.db.Get(row("a"))
	if err != nil {
		t.Fatal(err)
	}
	if err := b.store.db.Set(row("b"), bytes.Clone(sealed), pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	_ = closer.Close()
	b.reopen(nil)
	if _, err := b.list(fsm.ListQuery{Scopes: []string{agentScope}, Limit: 10}); !errors.Is(err, fsm.ErrCorrupt) {
		t.Fatalf("a row in another's place is listed: %v", err)
	}
	b.Index++
	if _, err := b.store.Apply(b.Index, 1, b.Entry(b.Access(mainID, get("b", "", 0))), true); !errors.Is(err, fsm.ErrCorrupt) {
		t.Fatalf("a row in another's place is served: %v", err)
	}
}

func TestNothingReadableInTheStore(t *testing.T) {
	b := newCluster(t)
	b.One(mainID, put("very/secret-path", agentScope, "very secret value"), ok)
	b.fill(1500)
	if _, err := b.store.Checkpoint(filepath.Join(t.TempDir(), "c")); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir(b.store.cfg.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		for _, s := range []string{"secret-path", "secret value", "acme/bot", "agent/acme"} {
			if bytes.Contains(data, []byte(s)) {
				t.Errorf("%q stands in clear in %s", s, d.Name())
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestErase: the sealed bytes of what was destroyed leave the files, however that came about.
func TestErase(t *testing.T) {
	for how, erase := range map[string]func(*bench) error{
		"by a node that ended before": func(b *bench) error {
			b.One(mainID, destroy("k", agentScope, 0), ok)
			b.reopen(nil)
			return b.store.Erase(b.T.Context())
		},
		"by a put over a deleted secret": func(b *bench) error {
			b.One(mainID, del("k", agentScope), ok)
			b.One(mainID, put("k", agentScope, "another"), ok)
			return b.store.Erase(b.T.Context())
		},
		"while somebody reads": func(b *bench) error {
			return b.store.Read(func(fsm.Rows) error {
				b.One(mainID, destroy("k", agentScope, 0), ok)
				return b.store.Erase(b.T.Context())
			})
		},
	} {
		t.Run(how, func(t *testing.T) { testErase(t, erase) })
	}
}

func testErase(t *testing.T, erase func(*bench) error) {
	b := newCluster(t)
	b.One(mainID, put("k", agentScope, "v"), ok)
	key := b.record(agentScope, "k")
	sealed, closer, err := b.store.db.Get(fullKey(fsm.TableValue, binary.BigEndian.AppendUint64(key[:], 1)))
	if err != nil {
		t.Fatal(err)
	}
	row := bytes.Clone(sealed)
	_ = closer.Close()
	found := func() (n int) {
		err := filepath.WalkDir(b.store.cfg.Dir, func(path string, d fs.DirEntry, err error) error {
			var data []byte
			if err == nil && !d.IsDir() {
				data, err = os.ReadFile(path)
			}
			if bytes.Contains(data, row[30:]) { // rows of a batch share what is before, and tables are compressed
				n++
			}
			if errors.Is(err, fs.ErrNotExist) { // the database removes files meanwhile
				return nil
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	if err := b.store.flush(); err != nil {
		t.Fatal(err)
	}
	if found() == 0 || b.store.Erasable() {
		t.Fatal("the sealed bytes are not where the test looks")
	}
	if err := erase(b); err != nil {
		t.Fatal(err)
	}
	b.reopen(nil) // obsolete files are removed in the background
	if b.store.Erasable() {
		t.Error("what was erased is to be erased again")
	}
	for deadline := time.Now().Add(time.Minute); found() > 0; runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatal("the sealed bytes are still in the files")
		}
	}
}

// TestEraseOne: to erase one value costs the files around it, not all values.
func TestEraseOne(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes many values")
	}
	b := newCluster(t)
	b.reopen(func(c *Config) { c.tables = 32 << 10 })
	const secrets, size = 1500, 16 << 10
	for n := range secrets {
		b.One(mainID, put(fmt.Sprint("k", n), agentScope, strings.Repeat("v", size)), ok)
	}
	values := tableBounds(fsm.TableValue)
	if err := errors.Join(b.store.flush(), b.store.db.Compact(t.Context(), values.LowerBound, values.UpperBound, false)); err != nil {
		t.Fatal(err)
	}
	written := func() (n uint64) {
		for _, l := range b.store.db.Metrics().Levels {
			n += l.TableBytesCompacted
		}
		return n
	}
	b.One(mainID, destroy("k7", agentScope, 0), ok)
	before := written()
	if err := b.store.Erase(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := written() - before; n == 0 || n > secrets*size/2 {
		t.Errorf("%d KiB were written anew to erase one of %d KiB", n>>10, secrets*size>>10)
	}
}

func TestRefusedEntries(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsmpb.Entry)
		want   error
	}{
		"unknown format":  {func(e *fsmpb.Entry) { e.Format = 2 }, fsm.ErrUnknownFormat},
		"unknown field":   {func(e *fsmpb.Entry) { e.ProtoReflect().SetUnknown([]byte{0xf8, 0x07, 1}) }, fsm.ErrUnknownFormat},
		"another cluster": {func(e *fsmpb.Entry) { e.ClusterId = make([]byte, 16) }, fsm.ErrWrongCluster},
		"diverged":        {func(e *fsmpb.Entry) { e.Check = &fsmpb.Check{Size: 1, Root: make([]byte, 32)} }, ErrDiverged},
		"lacks rows":      {func(e *fsmpb.Entry) { e.Check = &fsmpb.Check{Size: 1000, Root: make([]byte, 32)} }, ErrDiverged},
		"invalid access":  {func(e *fsmpb.Entry) { e.Accesses[0].Salt = nil }, fsm.ErrCorrupt},
		"remembered read": {func(e *fsmpb.Entry) { e.Accesses[0].RequestDigest = make([]byte, 32) }, fsm.ErrCorrupt},
		"no operation":    {func(e *fsmpb.Entry) { e.Accesses[0].Op = nil }, fsm.ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			b := newCluster(t)
			id := b.Keys.ClusterID()
			e := &fsmpb.Entry{
				Format: 1, Time: b.Now, ClusterId: id[:], Leader: "n1",
				Accesses: []*fsmpb.Access{b.Access(mainID, get("k", "", 0))},
			}
			c.change(e)
			data, err := deterministic.Marshal(e)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := b.store.Apply(9, 1, data, false); !errors.Is(err, c.want) {
				t.Fatalf("error %v, want %v", err, c.want)
			}
			if _, err := b.store.Apply(10, 1, b.Entry(), false); !errors.Is(err, c.want) {
				t.Fatal("the store goes on after a fatal error")
			}
		})
	}
}

// TestStoreOfAnotherFormat: whatever its number, older or newer, the store is refused.
func TestStoreOfAnotherFormat(t *testing.T) {
	for _, format := range []uint32{0, storeFormat - 1, storeFormat + 1} {
		b := newCluster(t)
		var header storepb.Header
		if found, err := (reader{b.store.db, b.store.codec}).get(tableHeader, nil, &header); err != nil || !found {
			t.Fatal(found, err)
		}
		header.Format = format
		w := newWriter(reader{b.store.db, b.store.codec}, b.store.cache)
		w.Set(tableHeader, nil, &header)
		if err := errors.Join(w.commit(b.store.db), b.store.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(Config{Dir: b.store.cfg.Dir, Keys: b.Keys}); !errors.Is(err, fsm.ErrUnknownFormat) {
			t.Errorf("a store of format %d: %v", format, err)
		}
	}
}

func TestStoreOfAnotherCluster(t *testing.T) {
	b := newCluster(t)
	dir := b.store.cfg.Dir
	if err := b.store.Close(); err != nil {
		t.Fatal(err)
	}
	keys, err := seal.NewKeyring([16]byte{9})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(Config{Dir: dir, Keys: keys}); !errors.Is(err, fsm.ErrCorrupt) {
		t.Fatalf("another cluster's keys open the store: %v", err)
	}
}
