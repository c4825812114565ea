package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/tasks"
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
	"github.com/hexrdev/hexrd/store"
)

const enqueueTimeout = 2 * time.Second

// leaderBatcher merges the accesses of all nodes into log entries while this node leads. It stores one entry
// at a time: accesses that arrive meanwhile become the next one.
type leaderBatcher struct {
	cfg      Config
	tasks    *tasks.Group
	members  *members
	store    *store.Store
	queue    *fairQueue
	clock    leaderClock
	marks    marks // of other nodes, for the next entry
	handover *handover
	vitals   func() vitals.Table
	// pending counts the entries whose callers wait for results here.
	pending *atomic.Int64

	reached     atomic.Bool // a follower's proposal or report has arrived since giveWay last looked
	handingOver atomic.Bool
	// Only run uses these.
	lastTime   int64             // of the last entry
	wrongSince uint64            // the term in which the clock's check began to fail, or 0
	raft       *raftfix.Instance // the instance and term in which catchUp last succeeded
	term       uint64
}

func (b *leaderBatcher) run(ctx context.Context) {
	appendNext := func(t turn) {
		if batch := b.queue.takeBatch(); len(batch) > 0 {
			b.appendBatch(t, batch)
		}
	}
	for b.queue.wait(ctx) {
		if !b.members.appends.inTurn(ctx, appendNext) {
			return
		}
	}
}

// appendBatch validates, stamps and appends one entry, waits until it is applied, and answers.
func (b *leaderBatcher) appendBatch(t turn, batch []*call) {
	now, err := b.ready(t)
	if err != nil {
		answer(batch, nil, decision{err: err})
		return
	}
	entry, refused := b.newBatchEntry(batch, now)
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(entry)
	if err != nil || len(entry.GetAccesses()) == 0 {
		answer(batch, refused, decision{err: err})
		return
	}
	b.pending.Add(1)
	defer b.pending.Add(-1)
	sent := time.Now()
	d := b.outcome(t.apply(data), len(entry.GetAccesses()))
	d.sent = sent
	answer(batch, refused, d)
}

// ready returns the time to stamp once this node may append entries as leader.
func (b *leaderBatcher) ready(t turn) (time.Time, error) {
	if err := b.catchUp(t); err != nil {
		return time.Time{}, err
	}
	return b.checkClock()
}

// catchUp waits, once in each term, until this node's store holds everything that was committed before it
// led. It validates accesses with that state, and goes on from its time.
//
// A former leader must fail here, with an error that is retried. Later checks could refuse its queue with DISK_LOW, which is final.
func (b *leaderBatcher) catchUp(t turn) error {
	r := t.raft
	term := r.CurrentTerm()
	if r == b.raft && term == b.term && r.State() == raft.Leader { // a leader that steps down keeps its term for a while
		return nil
	}
	if err := raftfix.Wait(b.tasks.Context(), t.barrier()); err != nil {
		return refusal.NotLeader(b.members.Leader())
	}
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return refusal.NoLeader
	}
	b.raft, b.term = r, term
	return nil
}

// checkClock returns the time to stamp. Where this node's clock is far from the others', it refuses and hands
// leadership on.
func (b *leaderBatcher) checkClock() (time.Time, error) {
	now, err := b.clock.time(b.tasks.Context(), b.wrongSince != 0 && b.wrongSince != b.term)
	if err == nil {
		b.wrongSince = 0
		return now, nil
	}
	if b.wrongSince == 0 {
		b.wrongSince = b.term
		if errors.Is(err, errClockWrong) {
			b.cfg.Logger.Error("this node's clock is more than 5 s off from the other members'; transferring leadership; fix its clock")
		} else {
			b.cfg.Logger.Warn("too few members reported their time to this leader; requests are on hold until they do")
		}
	}
	if errors.Is(err, errClockWrong) && b.handingOver.CompareAndSwap(false, true) {
		b.tasks.Go(func(ctx context.Context) {
			defer b.handingOver.Store(false)
			_ = b.handover.Transfer(ctx, "") // tried again at the next batch
		})
	}
	return time.Time{}, errors.Join(refusal.NoLeader, err)
}

// newEntry makes an entry without accesses. It has the marks of other nodes that came since the last entry.
func (b *leaderBatcher) newEntry(now int64) *fsmpb.Entry {
	id := b.cfg.Keys.ClusterID()
	return &fsmpb.Entry{
		Format: fsmpb.EntryFormat, Time: now, ClusterId: id[:], Leader: b.cfg.ID, Marks: append(b.marks.takeAll(), ownMark(b.members, b.store)),
	}
}

// newBatchEntry makes an entry of the accesses that may enter the log. refused has a result for each
// access, nil for those in the entry: a bad one is refused alone.
func (b *leaderBatcher) newBatchEntry(batch []*call, clock time.Time) (e *fsmpb.Entry, refused []*fsmpb.Result) {
	b.lastTime = max(clock.UnixNano(), b.lastTime, b.store.State().Time)
	e = b.newEntry(b.lastTime)
	if size := b.store.State().Size; size > 0 {
		if root, err := b.store.Root(size); err == nil {
			e.Check = &fsmpb.Check{Size: size, Root: root[:]}
		}
	}
	space := b.vitals().Space()
	for _, c := range batch {
		for _, a := range c.accesses {
			result := b.refuse(a, space)
			if refused = append(refused, result); result == nil {
				e.Accesses = append(e.Accesses, a)
			}
		}
	}
	return e, refused
}

// refuse returns the result of an access that must not enter the log, and nil for any other.
//
// space is that of a majority. This node's own disk counts no more than a follower's, since it stores the same entries either way.
func (b *leaderBatcher) refuse(a *fsmpb.Access, space vitals.Space) *fsmpb.Result {
	if err := b.store.State().Validate(a); err != nil {
		return &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_INVALID, Invalid: err.Error()}
	}
	if space.Refuses(a) {
		return &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_NO_SPACE}
	}
	return nil
}

// outcome waits for raft's answer. It maps an error to a refusal if the entry certainly was not appended, and to UnknownOutcome
// otherwise.
func (b *leaderBatcher) outcome(f raft.ApplyFuture, accesses int) decision {
	err := raftfix.Wait(b.tasks.Context(), f)
	switch {
	case err == nil:
		r, ok := f.Response().(applied)
		if !ok || r.err != nil || len(r.results) != accesses {
			return decision{err: fmt.Errorf("%w: the state machine failed", refusal.UnknownOutcome)}
		}
		return decision{results: r.results, index: f.Index()}
	case errors.Is(err, raft.ErrNotLeader):
		return decision{err: refusal.NotLeader(b.members.Leader())}
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return decision{err: refusal.Overloaded}
	default:
		return decision{err: fmt.Errorf("%w: %w", refusal.UnknownOutcome, err)}
	}
}

// answer gives each call its results. d has those of the accesses that were not refused.
func answer(batch []*call, refused []*fsmpb.Result, d decision) {
	results := d.results
	for _, c := range batch {
		own := d
		own.results = nil
		if d.err == nil {
			for range c.accesses {
				if refused[0] != nil {
					own.results = append(own.results, refused[0])
				} else {
					own.results = append(own.results, results[0])
					results = results[1:]
				}
				refused = refused[1:]
			}
		}
		c.done <- own
	}
}
