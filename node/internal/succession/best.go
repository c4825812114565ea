package succession

import (
	"cmp"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/node/internal/disktime"
)

// Best returns the voter that should lead next, or the zero Voter if there are no answers. It is for a leader that must go, so it takes
// a voter with a wrong clock if there is no other.
func Best(answers []Answer) Voter {
	if onTime := where(answers, hasRightClock(answers)); len(onTime) > 0 {
		return bestOf(onTime)
	}
	return bestOf(answers)
}

// bestOf ignores clocks. Among the voters that match the leader, it prefers those with room, and then the quicker disk. If none does,
// it takes the longest log.
func bestOf(answers []Answer) Voter {
	if len(answers) == 0 {
		return Voter{}
	}
	if matching := where(answers, matchesLeader); len(matching) > 0 {
		return slices.MinFunc(matching, compareDisks).Voter
	}
	return slices.MinFunc(answers, func(a, b Answer) int {
		return cmp.Or(cmp.Compare(b.LastIndex, a.LastIndex), compareDisks(a, b))
	}).Voter
}

// compareDisks puts the better disk first. Slow comes before the delay, so the ranking agrees with the warnings of `hexrd status`.
func compareDisks(a, b Answer) int {
	x, y := a.assumedTimes(), b.assumedTimes()
	return cmp.Or(
		cmp.Compare(a.Shortage, b.Shortage),
		cmp.Compare(x.Slow, y.Slow),
		cmp.Compare(x.Delay, y.Delay),
		cmp.Compare(x.Latest, y.Latest),
		cmp.Compare(a.ID, b.ID),
	)
}

// assumedTimes fills in what an earlier release does not report. Its disk then ranks after a quick one, and before a slow one.
func (v Voter) assumedTimes() disktime.Times {
	times := v.Disk
	times.Latest = cmp.Or(times.Latest, 100*time.Millisecond)
	if !v.ReportsDelay {
		times.Delay = disktime.LongDelay
	}
	return times
}
