package store

import (
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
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
