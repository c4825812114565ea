package store

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store/storepb"
)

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
	if err := b.store.Checkpoint(filepath.Join(t.TempDir(), "c")); err != nil {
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

// TestNoEntryIsSkippedAfterAPanic: the node catches the panic, and raft applies further entries before it stops. A restart must
// come to that entry again.
func TestNoEntryIsSkippedAfterAPanic(t *testing.T) {
	b := newCluster(t)
	cache := b.store.cache
	b.store.cache = nil
	err := quiet.Catch(slog.New(slog.DiscardHandler), func() error {
		_, err := b.store.Apply(b.Index+1, 1, b.Entry(b.Access(mainID, put("k", agentScope, "v"))), false)
		return err
	})
	if !errors.Is(err, quiet.ErrPanic) {
		t.Fatal(err)
	}
	b.store.cache = cache
	if _, err := b.store.Apply(b.Index+2, 1, b.Entry(), false); err == nil {
		t.Error("the next entry is applied")
	}
	if b.store.Checkpoint(filepath.Join(t.TempDir(), "c")) == nil {
		t.Error("a snapshot is made without the entry")
	}
}

// TestStoreOfAnotherFormat: whatever its number, older or newer, the store is refused.
func TestStoreOfAnotherFormat(t *testing.T) {
	for _, format := range []uint32{0, storeFormat - 1, newestFormat() + 1} {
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
