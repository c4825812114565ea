package ship

import (
	"context"
	"sync"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// leaves is a receiver that knows rows by their hashes.
type leaves struct {
	mu   sync.Mutex
	all  map[string]bool
	next uint64 // behind the row that came last
}

func (l *leaves) Send(_ context.Context, rows []*hexrv1.AuditRow) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range rows {
		l.all[r.GetLeafHash()], l.next = true, r.GetIndex()+1
	}
	return nil
}

func (l *leaves) MaxPages() int { return backlogPages }

func (l *leaves) Close() error { return nil }

func (l *leaves) has(size uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next >= size
}

// TestRecoveredCluster: a cluster is recovered without rows that were sent already, and others get their indexes. The
// receiver gets those, too.
func TestRecoveredCluster(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, got := start(t), &leaves{all: map[string]bool{}}
	s.RecoverWithout("n1", func() { s.ship(got, got.has) })
	sent := got.next
	s.agent = s.Client("/agent/acme/bot-2/main") // a thousand reads are within the limits of each
	for s.grow() <= sent {
	}
	s.agent = s.Client("/agent/acme/bot-3/main")
	s.ship(got, got.has)
	missing := 0
	for row, err := range s.auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{PageSize: 1000}) {
		if err != nil {
			t.Fatal(err)
		}
		if row.GetIndex() < sent && !got.all[row.GetLeafHash()] {
			missing++
		}
	}
	if missing > 0 {
		t.Errorf("%d of the first %d rows were never sent", missing, sent)
	}
}
