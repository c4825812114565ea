package node

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

const (
	// maxElectionGrowth bounds the election timeout, in multiples of Timers.Election.
	maxElectionGrowth = 8
	// electionMemory is longer than any round of votes.
	electionMemory   = 20 * time.Second
	electionInterval = 100 * time.Millisecond
)

// electionTimer doubles the election timeout with each term that has no leader. A round of votes waits for up to eight syncs in a row,
// so on slow disks no round would finish within a fixed timeout.
//
// A node that is cut off raises no term, because it fails the pre-vote. So a partition ends with the usual timeout.
type electionTimer struct {
	usual, timeout time.Duration
	term           uint64
	termBegan      time.Time
}

// next returns the timeout for the next round.
func (e *electionTimer) next(term uint64, hasLeader bool) time.Duration {
	if term != e.term {
		e.term, e.termBegan = term, time.Now()
		e.timeout = min(2*e.timeout, maxElectionGrowth*e.usual)
	}
	if hasLeader || time.Since(e.termBegan) > electionMemory {
		e.timeout = e.usual
	}
	return e.timeout
}

// timeElections sets raft's election timeout for as long as that instance runs.
func (s *raftRunner) timeElections(ctx context.Context, i *raftfix.Instance) {
	timer := electionTimer{usual: s.cfg.Timers.Election, timeout: s.cfg.Timers.Election, term: i.CurrentTerm()}
	for sleep.For(ctx, electionInterval) && s.members.raft.Load() == i {
		leader, _ := s.members.Leader()
		c := i.ReloadableConfig()
		c.ElectionTimeout = timer.next(i.CurrentTerm(), leader != "")
		if err := i.ReloadConfig(c); err != nil {
			s.tasks.Fail(fmt.Errorf("set raft's election timeout: %w", err))
			return
		}
	}
}
