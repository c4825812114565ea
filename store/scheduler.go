package store

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// After a failed compaction, the next one waits 19 times as long as that one took, and at least a second. So retries take no more
	// than a twentieth of the time.
	retryShare    = 20
	minRetryPause = time.Second
)

// scheduler runs one compaction at a time, as Pebble's own does, but pauses after one that failed (pebble.CompactionScheduler).
// Pebble would retry a compaction of level 0 at once, and forever. The pause holds no lock, and ends when the database closes.
type scheduler struct {
	db      pebble.DBForCompaction
	open    context.Context // until the database closes
	close   context.CancelFunc
	running sync.WaitGroup

	taken   atomic.Bool   // the turn to compact; a pause keeps it
	done    chan struct{} // the compaction that had the turn has returned it
	round   atomic.Pointer[round]
	failure atomic.Pointer[pebble.CompactionInfo] // the latest; nil: there was none
}

// round lasts until a compaction has failed, and the pause after it is over.
type round struct {
	working context.Context // until the failure
	fail    context.CancelFunc
	over    chan struct{}
}

func newRound() *round {
	r := &round{over: make(chan struct{})}
	r.working, r.fail = context.WithCancel(context.Background())
	return r
}

func newScheduler() *scheduler {
	s := &scheduler{done: make(chan struct{}, 1)}
	s.open, s.close = context.WithCancel(context.Background())
	s.round.Store(newRound())
	return s
}

// noteEnd is called with Pebble's lock held, before Done.
func (s *scheduler) noteEnd(info pebble.CompactionInfo) {
	if info.Err != nil && !errors.Is(info.Err, pebble.ErrCancelledCompaction) {
		s.failure.Store(&info)
		s.round.Load().fail()
	}
}

func (s *scheduler) hasFailed() bool { return s.failure.Load() != nil }

// hasWork reports whether a compaction runs, or waits for the turn. It asks in the order in which one passes through these states.
func (s *scheduler) hasWork() bool {
	waiting, _ := s.db.GetWaitingCompaction()
	return waiting || s.taken.Load()
}

// failedWith reports whether err comes from the latest failed compaction.
func (s *scheduler) failedWith(err error) bool {
	failure := s.failure.Load()
	return failure != nil && errors.Is(err, failure.Err)
}

// awaitPause waits until the current pause is over, if there is one. It returns a context that ends at the next failure.
func (s *scheduler) awaitPause(ctx context.Context) (working context.Context) {
	if r := s.round.Load(); r.working.Err() != nil {
		select {
		case <-r.over:
		case <-s.open.Done():
		case <-ctx.Done():
		}
	}
	return s.round.Load().working
}

func (s *scheduler) run() {
	for {
		select {
		case <-s.done:
		case <-s.open.Done():
			return
		}
		if r := s.round.Load(); r.working.Err() != nil {
			if !sleep.For(s.open, max(minRetryPause, (retryShare-1)*s.failure.Load().Duration)) {
				return
			}
			s.round.Store(newRound())
			close(r.over)
		}
		s.passTurn()
	}
}

// passTurn frees the turn before it asks for a waiting compaction. Pebble does not call TrySchedule again once that has refused, so
// one that began to wait between the two steps would otherwise never run.
func (s *scheduler) passTurn() {
	for {
		s.taken.Store(false)
		waiting, _ := s.db.GetWaitingCompaction()
		if !waiting || !s.taken.CompareAndSwap(false, true) || s.db.Schedule(s) {
			return
		}
	}
}

// Register implements pebble.CompactionScheduler, as the next three methods do.
func (s *scheduler) Register(_ int, db pebble.DBForCompaction) {
	s.db = db
	s.running.Go(s.run)
}

// Unregister may be called more than once.
func (s *scheduler) Unregister() {
	s.close()
	s.running.Wait()
}

func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	return s.open.Err() == nil && s.taken.CompareAndSwap(false, true), s
}

func (*scheduler) UpdateGetAllowedWithoutPermission() {}

// Done implements pebble.CompactionGrantHandle, as the next three methods do. It never waits, because there is only one turn.
func (s *scheduler) Done() { s.done <- struct{}{} }

func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
