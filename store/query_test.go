package store

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/internal/testpace"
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
	testpace.Costly(t)
	b := newCluster(t)
	b.fill(runRows + 300)
	beyond := audit.Query{Caller: mainID, From: math.MaxUint64, Size: b.State().Size, Limit: 1, ScanMax: 1}
	if page, err := b.store.QueryRows(t.Context(), beyond); err != nil || !page.Done {
		t.Errorf("a tail from beyond the last row would spin: %+v, %v", page, err)
	}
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
