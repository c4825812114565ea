package node

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestElectionTimeoutGrowsOnlyWithRealVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timer := electionTimer{usual: time.Second, timeout: time.Second, term: 1}
		for i, step := range []struct {
			after     time.Duration
			term      uint64
			hasLeader bool
			seconds   float64
		}{
			{0, 1, true, 1}, {time.Hour, 1, false, 1}, // a long partition
			{0, 2, false, 2}, {time.Second, 2, false, 2}, {0, 3, false, 4}, {0, 4, false, 8}, {0, 5, false, 8}, {16 * time.Second, 5, false, 8},
			{0, 5, true, 1},
			{0, 6, false, 2}, {time.Minute, 6, false, 1}, // a partition that began during an election
		} {
			time.Sleep(step.after)
			if got := timer.next(step.term, step.hasLeader); got.Seconds() != step.seconds {
				t.Errorf("step %d: %s", i, got)
			}
		}
	})
}

func TestRaftGetsTheElectionTimeout(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 2)
	g.stop("n1")
	r := g.node("n2").raft.Load()
	g.until("a longer timeout", func() bool {
		g.must(r.StartElection("n2", g.addrs["n2"]))
		return r.ReloadableConfig().ElectionTimeout > g.timers.Election
	})
}
