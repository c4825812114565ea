package store

import (
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRetriesAreAppliedOnce: a client may send its last try fsm.RetryWindow after the first
// one, and that may take as long to arrive. Wherever in a span of time the first one was
// decided, and whether the store was opened or restored since, no later try is applied:
// it is known, or stale. When all that is over the store has dropped the row.
func TestRetriesAreAppliedOnce(t *testing.T) {
	const step = int64(fsm.RetryWindow) / 5
	for name, between := range map[string]func(b *bench){
		"running":  func(*bench) {},
		"reopened": func(b *bench) { b.reopen(nil) },
		"restored": func(b *bench) { b.restore() },
	} {
		t.Run(name, func(t *testing.T) {
			b := newCluster(t)
			for offset := range int64(5) {
				b.Now = (b.Now/int64(fsm.RetryWindow)+5)*int64(fsm.RetryWindow) + offset*step
				first := b.Access(mainID, put("k", agentScope, "v"))
				b.Want(b.Do(first)[0], ok)
				between(b)
				begin, last := b.Now, b.Now+int64(fsm.RetryWindow)
				for b.Now < last+int64(fsm.RetryWindow) {
					first.Seen = min(b.Now, last) // of the newest try that can be on its way
					b.Want(b.Do(first)[0], again)
					b.Now += step
				}
				first.Seen = last
				b.Now = max(b.Now, last+int64(fsm.RetryWindow)+1)
				b.Want(b.Do(first)[0], fsmpb.Outcome_OUTCOME_STALE)
				b.Now = begin + int64((3)*fsm.RetryWindow)
				b.One(mainID, get("k", "", 0), ok)
				if n := b.stored(fsm.TableRequestID); n != 0 {
					t.Errorf("%d requests are still in the store after %v", n, time.Duration(b.Now-begin))
				}
			}
		})
	}
}

// TestRestoredStoreKeepsUp: a store that was just opened or restored has to catch up with its leader, so a change may cost it no more
// lookups in the database than it costs the leader.
func TestRestoredStoreKeepsUp(t *testing.T) {
	testpace.Costly(t)
	const puts = 200
	lookups := func(between func(*bench)) int64 {
		b := newCluster(t)
		change := func(times int) {
			for range times {
				b.One(mainID, put("k", agentScope, "v"), ok)
			}
		}
		blocks := func() int64 {
			cache := b.store.db.Metrics().BlockCache
			return cache.Hits + cache.Misses
		}
		change(puts)
		between(b)
		change(puts) // fills the caches of rows
		before := blocks()
		change(puts)
		return blocks() - before
	}
	running := lookups(func(b *bench) { b.checkpoint(t.TempDir() + "/flushed") })
	for name, between := range map[string]func(*bench){
		"reopened": func(b *bench) { b.reopen(nil) },
		"restored": func(b *bench) { b.restore() },
	} {
		if n := lookups(between); n > running+puts/2 {
			t.Errorf("%s: %d puts read %d blocks, and %d in a store that kept running", name, puts, n, running)
		}
	}
}

func (b *bench) stored(of fsm.Table) (n int) {
	b.T.Helper()
	it, err := b.store.db.NewIter(tableBounds(of))
	if err != nil {
		b.T.Fatal(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		n++
	}
	if err := it.Close(); err != nil {
		b.T.Fatal(err)
	}
	return n
}
