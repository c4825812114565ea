package vitals

import (
	"context"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/broadcast"
	"github.com/hexrdev/hexrd/internal/tasks"
)

// AskTimeout is how long a member may take to answer.
const AskTimeout = 2 * time.Second

// Peers calls other nodes.
type Peers interface {
	// Status asks a node, or with an empty ID whoever is at that address, for its report.
	Status(ctx context.Context, id, addr string) (*Report, error)
}

// Inquiry asks members for their reports, and keeps each member's latest answer. It asks in the background, so a member that is slow
// or silent delays neither the caller nor another member's entry. It is safe for concurrent use.
type Inquiry struct {
	// Peers carries the questions.
	Peers Peers
	// Tasks runs the questions.
	Tasks *tasks.Group
	// OnReport, if not nil, is called with each report before that enters its entry.
	OnReport func(*Report)

	changed broadcast.Signal

	mu      sync.Mutex
	open    map[string]bool  // by ID: the member has a question that has not ended
	entries map[string]Entry // by ID
}

// Ask asks each of the members that has no open question. asker becomes the entries' Asker.
func (q *Inquiry) Ask(asker *Report, members ...*fsmpb.Server) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.open == nil {
		q.open, q.entries = map[string]bool{}, map[string]Entry{}
	}
	for _, m := range members {
		if !q.open[m.GetId()] {
			q.open[m.GetId()] = true
			q.Tasks.Go(func(ctx context.Context) { q.ask(ctx, asker, m) })
		}
	}
}

func (q *Inquiry) ask(ctx context.Context, asker *Report, m *fsmpb.Server) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	askedAt := time.Now()
	report, err := q.Peers.Status(ctx, m.GetId(), m.GetAddress())
	if err == nil && q.OnReport != nil {
		q.OnReport(report)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if err != nil {
		report = q.entries[m.GetId()].Report
	}
	q.entries[m.GetId()] = Entry{Report: report, Answered: err == nil, AskedAt: askedAt, Asker: asker}
	delete(q.open, m.GetId())
	q.changed.Fire()
}

// Entries returns an entry for each of the members, in their order. It does not wait.
func (q *Inquiry) Entries(members ...*fsmpb.Server) Entries {
	q.mu.Lock()
	defer q.mu.Unlock()
	entries := make(Entries, len(members))
	for i, m := range members {
		entries[i] = q.entries[m.GetId()]
	}
	return entries
}

// Changed returns a channel that is closed when the next question ends.
func (q *Inquiry) Changed() <-chan struct{} { return q.changed.Next() }

// Await waits until done returns true, or ctx ends. It calls done at once, and again whenever a question has ended.
func (q *Inquiry) Await(ctx context.Context, done func() bool) {
	for changed := q.Changed(); !done(); changed = q.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
