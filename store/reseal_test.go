package store

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/hexrdev/hexrd/seal"
)

// keysOf counts the rows of a store by the key that sealed them.
func keysOf(t *testing.T, s *Store) map[uint32]int {
	t.Helper()
	it, err := s.db.NewIter(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = it.Close() }()
	out := map[uint32]int{}
	for more := it.First(); more; more = it.Next() {
		id, _ := seal.RowKeyID(it.Value())
		out[id]++
	}
	return out
}

// TestReseal: every row is sealed anew while entries are applied; nothing is
// lost, it goes on after a restart, and a checkpoint brings how far it is.
func TestReseal(t *testing.T) {
	b := keyCluster(t)
	const paths = 600
	for i := range paths {
		b.Want(b.Do(b.putSealed(fmt.Sprint("k", i), fmt.Sprint("v", i)))[0], ok)
	}
	first := b.Keys.Active(seal.StorageKey)
	for done := false; !done; {
		var err error
		if done, err = b.store.Reseal(); err != nil {
			t.Fatal(err)
		}
	}
	b.activateIn(seal.StorageKey, 7)
	before := keysOf(t, b.store)[first]
	reopened := false
	last := uint64(before)
	for i := 0; ; i++ {
		done, err := b.store.Reseal()
		if err != nil {
			t.Fatal(err)
		}
		st, err := b.store.ResealState()
		counted := b.store.reseal.counted
		if err != nil || counted && st.Left > last {
			t.Fatalf("%d rows are left after %d: %v", st.Left, last, err)
		}
		if counted {
			last = st.Left
		}
		if done {
			break
		}
		// A write between two parts, before and behind the cursor.
		b.Want(b.Do(b.putSealed(fmt.Sprint("k", i), "new"), b.putSealed(fmt.Sprint("k", paths-1-i), "new"))[0], ok)
		if i == 4 {
			if meta := b.restore(); meta.Clean != first {
				t.Fatalf("a checkpoint in the middle is clean of what is before %08x", meta.Clean)
			}
		}
		if i == 6 {
			b.reopen(nil)
			reopened = true
		}
	}
	if got := keysOf(t, b.store); len(got) != 1 || got[7] == 0 || !reopened {
		t.Errorf("rows by key: %v, reopened: %t", got, reopened)
	}
	if meta := b.checkpoint(filepath.Join(t.TempDir(), "checkpoint")); meta.Clean != 7 {
		t.Errorf("clean of what is before %08x", meta.Clean)
	}
	for i := range paths {
		version, text := uint64(1), fmt.Sprint("v", i)
		b.opens(fmt.Sprint("k", i), text, version)
	}
	if st, err := b.store.ResealState(); err != nil || st.Clean != 7 || st.Left != 0 {
		t.Errorf("state %+v, %v", st, err)
	}
}
