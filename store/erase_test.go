package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
)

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
