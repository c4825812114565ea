package succession

import (
	"slices"
	"time"

	"github.com/hexrdev/hexrd/internal/clockskew"
	"github.com/hexrdev/hexrd/node/internal/disktime"
)

// Voter is what a voter says about itself.
type Voter struct {
	ID         string
	Leads      bool
	Term       uint64
	LastIndex  uint64 // of its log
	Applied    uint64 // by its store
	CatchingUp bool   // its store is seconds behind
	CutOff     bool   // it reaches no other voter
	Shortage   int    // 0 while its disk has room for puts, and higher the fuller that disk is

	CannotSendSnapshot bool // it has found unreadable rows in its store; false for nodes up to 0.8.0

	Clock time.Time // what its clock showed

	Disk         disktime.Times // zero for nodes up to 0.7.0
	ReportsDelay bool           // false for nodes up to 0.8.0
}

// Answer is another voter's status, beside the leader's own from just before it asked.
type Answer struct {
	Voter
	Leader Voter
}

// matchesLeader reports whether a follower could take over at once. It judges the log and the store, since heartbeats say nothing about
// those. Under load a follower is always a little behind, so the leader must have waited for a Tick before it asked.
func matchesLeader(a Answer) bool {
	follows := !a.Leads && a.Term <= a.Leader.Term // a leader that waits for its disk is late to learn of a newer one
	return follows && !a.CutOff && a.LastIndex >= a.Leader.LastIndex && a.Applied >= a.Leader.Applied
}

func hasAppliedMore(a Answer) bool { return a.Applied > a.Leader.Applied }

// isMuchQuicker reports whether the leader's disk has a long delay, and the voter's has under a tenth of that. Beside a leader with
// 4 s, a voter needs less than 400 ms. Equal disks that stall at random rarely differ that much.
func isMuchQuicker(a Answer) bool {
	delay := a.Leader.Disk.Delay
	return delay >= disktime.LongDelay && a.ReportsDelay && a.Disk.Delay < delay/10
}

// hasRightClock returns a test that compares a voter's clock with those of the leader and of all voters that answered. A voter that
// fails it would serve no call as leader, and would hand over at once.
func hasRightClock(all []Answer) func(Answer) bool {
	offset := func(a Answer) time.Duration { return a.Clock.Sub(a.Leader.Clock) }
	offsets := []time.Duration{0} // the leader's own
	for _, a := range all {
		offsets = append(offsets, offset(a))
	}
	return func(a Answer) bool { return !clockskew.IsWrong(offset(a), offsets) }
}

func where(answers []Answer, keep func(Answer) bool) []Answer {
	return slices.DeleteFunc(slices.Clone(answers), func(a Answer) bool { return !keep(a) })
}
