package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
)

// TestDamageIsNoEnd: a scan that meets damage fails. It does not look as if there were no more rows.
func TestDamageIsNoEnd(t *testing.T) {
	b := newCluster(t)
	for n := range 200 {
		b.One(mainID, put(fmt.Sprint("k", n), agentScope, "v"), ok)
	}
	it, err := b.store.db.NewIter(tableBounds(fsm.TableHead))
	if err != nil || !it.Last() {
		t.Fatal("no last record:", err)
	}
	row := bytes.Clone(it.Value())
	_ = it.Close()
	if err := b.store.Close(); err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(b.store.cfg.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if at := bytes.Index(data, row[30:]); err == nil && at >= 0 { // rows of a batch share what is before
			data[at]++
			err = os.WriteFile(path, data, 0o600)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	b.reopen(nil)
	if n, err := b.store.CountSecrets(t.Context()); !errors.Is(err, fsm.ErrCorrupt) {
		t.Errorf("%d of 200 secrets are counted: %v", n, err)
	}
	if page, err := b.store.StaleVersions(t.Context(), nil, 1, 1000, 1<<20); !errors.Is(err, fsm.ErrCorrupt) {
		t.Errorf("%d of 200 versions are found: %v", len(page.Versions), err)
	}
}
