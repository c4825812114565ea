package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

// maxAppends is how many callers may be appending at once. Further ones wait.
const maxAppends = 1024

// appender makes every append to raft's log, so that a hand-over can pause them all: a successor loses its election if the log grows
// meanwhile. The linter forbids raft's appending methods in all other files.
//
// Entries for the state machine take turns. Barriers and changes of the configuration need no turn, so they never make an access wait
// for their commit, and never count as the entry in progress.
type appender struct {
	raft *atomic.Pointer[raftfix.Instance]

	appending *semaphore.Weighted // each append holds one unit, and a pause holds all of them
	pausing   *semaphore.Weighted // held for a pause, even while that still waits for an append
	turn      *semaphore.Weighted // held for a turn

	turns, current atomic.Uint64
}

func newAppender(r *atomic.Pointer[raftfix.Instance]) *appender {
	return &appender{
		raft: r, appending: semaphore.NewWeighted(maxAppends), pausing: semaphore.NewWeighted(1), turn: semaphore.NewWeighted(1),
	}
}

// turn is the right to append entries for the state machine. It is valid only during the call of inTurn.
type turn struct{ raft *raftfix.Instance }

func (t turn) apply(entry []byte) raft.ApplyFuture { return t.raft.Apply(entry, enqueueTimeout) }

func (t turn) barrier() raft.Future { return t.raft.Barrier(enqueueTimeout) }

// inTurn calls use once there is no other turn and no pause. It returns false if ctx ended first.
func (a *appender) inTurn(ctx context.Context, use func(turn)) bool {
	if a.turn.Acquire(ctx, 1) != nil {
		return false
	}
	defer a.turn.Release(1)
	if a.appending.Acquire(ctx, 1) != nil {
		return false
	}
	defer a.appending.Release(1)
	a.current.Store(a.turns.Add(1))
	defer a.current.Store(0)
	use(turn{a.raft.Load()})
	return true
}

// currentTurn returns a number that changes with each turn, or 0 between turns.
func (a *appender) currentTurn() uint64 { return a.current.Load() }

func (a *appender) barrier(ctx context.Context) error {
	return a.commit(ctx, func(r *raftfix.Instance) raft.Future { return r.Barrier(configTimeout) })
}

func (a *appender) addNonvoter(ctx context.Context, id, addr string) error {
	return a.commit(ctx, func(r *raftfix.Instance) raft.Future {
		return r.AddNonvoter(raft.ServerID(id), raft.ServerAddress(addr), 0, configTimeout)
	})
}

// addVoter fails unless the configuration is the one at configIndex, or configIndex is 0.
func (a *appender) addVoter(ctx context.Context, id, addr string, configIndex uint64) error {
	return a.commit(ctx, func(r *raftfix.Instance) raft.Future {
		return r.AddVoter(raft.ServerID(id), raft.ServerAddress(addr), configIndex, configTimeout)
	})
}

func (a *appender) removeServer(ctx context.Context, id string) error {
	return a.commit(ctx, func(r *raftfix.Instance) raft.Future { return r.RemoveServer(raft.ServerID(id), 0, configTimeout) })
}

// commit gives raft an entry once there is no pause, and waits until this node has applied it.
func (a *appender) commit(ctx context.Context, start func(*raftfix.Instance) raft.Future) error {
	if err := a.appending.Acquire(ctx, 1); err != nil {
		return err
	}
	f := start(a.raft.Load())
	a.appending.Release(1)
	return raftfix.Wait(ctx, f)
}

// pause holds back all further appends until resume is called. It first waits for any other pause to end, and fails if ctx ends
// before that. It then waits until raft's last index is final, but only up to a timeout, since an entry may be stuck.
func (a *appender) pause(ctx context.Context, timeout time.Duration) (resume func(), err error) {
	if err := a.pausing.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	settled, ended := make(chan struct{}), make(chan struct{})
	go func() { // resume waits for it
		defer close(ended)
		if a.appending.Acquire(ctx, maxAppends) != nil {
			return
		}
		defer a.appending.Release(maxAppends)
		// Raft's main loop answers this only after it has stored the entries that it took before. That includes the first entry of
		// a term, which raft appends by itself.
		_ = raftfix.Wait(ctx, a.raft.Load().VerifyLeader())
		close(settled)
		<-ctx.Done()
	}()
	select {
	case <-settled:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return func() {
		cancel()
		<-ended
		a.pausing.Release(1)
	}, nil
}
