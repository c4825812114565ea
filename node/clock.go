package node

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/clockskew"
	"github.com/hexrdev/hexrd/internal/vitals"
)

// MaxClockOffset is how far a node's clock may be from the others'.
const MaxClockOffset = clockskew.Limit

const readingExpires = time.Minute

var (
	errClockWrong   = errors.New("the clock differs from the other members' by more than 5 s")
	errClockUnknown = errors.New("too few members reported their time")
)

// clock compares this node's clock with those of the other voters. A leader whose clock is far from the median must not stamp entries.
// The others' readings are extrapolated with the monotonic clock, so a jump of this node's wall clock shows at once.
type clock struct {
	now      func() time.Time
	mu       sync.Mutex
	readings map[string]clockReading // by node ID
}

type clockReading struct {
	theirs time.Time // what the node said
	heard  time.Time // when it said so; with Go's monotonic reading
}

func newClock(now func() time.Time) *clock {
	return &clock{now: now, readings: map[string]clockReading{}}
}

// record keeps the time that a node says it has, in unix nanoseconds. 0 says nothing.
func (c *clock) record(node string, theirs int64) {
	if theirs == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readings[node] = clockReading{time.Unix(0, theirs), time.Now()}
}

// read reads this node's clock once. offsets says, in ascending order, how far the known clocks of other
// nodes are ahead of that reading. This node's own 0 is among them.
func (c *clock) read(others []*fsmpb.Server) (now time.Time, offsets []time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, offsets = c.now().Round(0), []time.Duration{0}
	for _, s := range others {
		r, ok := c.readings[s.GetId()]
		elapsed := time.Since(r.heard)
		if !ok || elapsed > readingExpires {
			delete(c.readings, s.GetId())
			continue
		}
		offsets = append(offsets, r.theirs.Add(elapsed).Sub(now))
	}
	slices.Sort(offsets)
	return now, offsets
}

// check returns the time to stamp. It returns the very reading that it compared, since the clock may jump before another one. It fails
// with errClockUnknown if it knows the clocks of less than a majority of the voters, and with errClockWrong if the median is too far
// away.
func (c *clock) check(others []*fsmpb.Server, majority int) (time.Time, error) {
	now, offsets := c.read(others)
	if len(offsets) < majority {
		return time.Time{}, errClockUnknown
	}
	if clockskew.IsWrong(0, offsets) {
		return time.Time{}, errClockWrong
	}
	return now, nil
}

// isConfirmed reports whether the clocks of a majority are close to this node's. No other voter's clock can then make it fail the check.
func (c *clock) isConfirmed(others []*fsmpb.Server, majority int) bool {
	_, offsets := c.read(others)
	near := slices.DeleteFunc(offsets, func(offset time.Duration) bool { return offset.Abs() > MaxClockOffset })
	return len(near) >= majority
}

// forgetFaster drops the readings that are ahead of this node's clock. That can only lower the median, so it never lets a clock
// that is ahead pass the check.
func (c *clock) forgetFaster() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	maps.DeleteFunc(c.readings, func(_ string, r clockReading) bool {
		return r.theirs.Add(time.Since(r.heard)).Sub(now) > MaxClockOffset
	})
}

// leaderClock gives a leader the time to stamp. It serves one caller at a time.
type leaderClock struct {
	*clock
	members *members
	peers   peers
	askedIn uint64 // the last term in which it asked the other voters
}

// time returns the time to stamp, or an error as check does. It asks the other voters before it gives up: too few of their
// clocks may be known, and the known one may be the wrong one. Only voters count: a node that joins with a wrong clock must
// not stop the others.
//
// Unless a majority confirms its clock, it also asks once in each term. A new leader of five voters may have heard from only two
// others, and two wrong clocks out of three would be the median.
//
// handedBack says that this node gave up leadership because of its clock, and leads again. Faster clocks then count only if their
// nodes still respond. The other voter may not remember them, and the two would hand leadership back and forth.
func (c *leaderClock) time(ctx context.Context, handedBack bool) (time.Time, error) {
	others, majority := c.members.otherVoters()
	now, err := c.check(others, majority)
	term := c.members.raft.Load().CurrentTerm()
	knowsEnough := c.askedIn == term || c.isConfirmed(others, majority)
	if err == nil && knowsEnough {
		return now, nil
	}
	c.askedIn = term
	if handedBack {
		c.forgetFaster()
	}
	asked := c.peers.newInquiry()
	asked.OnReport = func(r *vitals.Report) { c.record(r.Id, r.NodeTime) }
	asked.Ask(nil, others...)
	asked.Await(ctx, func() bool { return c.isConfirmed(others, majority) || asked.Entries(others...).AllAsked() })
	return c.check(others, majority)
}
