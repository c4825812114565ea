package ship

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// backlog returns a channel in which count pages wait. Each has one row, and an epoch of its own.
func backlog(count uint64) chan *hexrv1.TailResponse {
	pages := make(chan *hexrv1.TailResponse, count)
	for i := range count {
		pages <- &hexrv1.TailResponse{Rows: []*hexrv1.AuditRow{{Index: i}}, Next: i + 1, Epoch: fmt.Sprint(i + 1)}
	}
	return pages
}

// TestBacklogLeavesInFewBatches: batches grow to the receiver's limit, keep the rows in order, and don't wait for more rows.
func TestBacklogLeavesInFewBatches(t *testing.T) {
	t.Parallel()
	const count = 50
	growing := []int{1, 2, 4, 8, 16, 16, 3}
	for to, want := range map[Receiver][]int{&file{}: growing, &syslog{}: growing, &otlp{}: slices.Repeat([]int{1}, count)} {
		var sizes []int
		var next uint64
		for batch := range batches(backlog(count), to.MaxPages()) { // the channel stays open, as on a quiet cluster
			sizes = append(sizes, len(batch.GetRows()))
			for _, row := range batch.GetRows() {
				if row.GetIndex() != next {
					t.Fatalf("%T: got row %d, want %d", to, row.GetIndex(), next)
				}
				next++
			}
			if batch.GetNext() != next || batch.GetEpoch() != fmt.Sprint(next) {
				t.Errorf("%T: the batch before row %d continues at %d in epoch %s", to, next, batch.GetNext(), batch.GetEpoch())
			}
			if next == count {
				break
			}
		}
		if !slices.Equal(sizes, want) {
			t.Errorf("%T: the batches had %v pages, want %v", to, sizes, want)
		}
	}
}

var errFull = errors.New("full")

// takesOne accepts only its first batch.
type takesOne struct {
	file
	next uint64
}

func (r *takesOne) Send(_ context.Context, rows []*hexrv1.AuditRow) error {
	if r.next > 0 {
		return errFull
	}
	r.next = rows[len(rows)-1].GetIndex() + 1
	return nil
}

// TestRowsReadAheadAreNotSent: after a receiver fails, the state file has only the rows that it took.
func TestRowsReadAheadAreNotSent(t *testing.T) {
	t.Parallel()
	s, to := start(t), &takesOne{}
	s.grow()
	shipper := Shipper{Client: s.auditor, To: to, State: s.state, Log: slog.New(slog.DiscardHandler)}
	if sent, err := shipper.follow(t.Context()); !sent || !errors.Is(err, errFull) {
		t.Fatalf("sent: %t, error: %v", sent, err)
	}
	var saved state
	text, err := os.ReadFile(s.state)
	if err := errors.Join(err, json.Unmarshal(text, &saved)); err != nil || saved.Next != to.next {
		t.Errorf("the state is %s, but the receiver has %d rows: %v", text, to.next, err)
	}
}
