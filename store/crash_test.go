package store

import (
	"os"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
)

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
