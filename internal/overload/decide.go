package overload

import "time"

// tick is the time between two calls of decide.
const tick = 500 * time.Millisecond

const (
	// minBound is the fewest accesses in flight that a shedding node allows, and the fewest that count as a backlog.
	minBound = 256
	// maxBound fills one entry of the log while another is under way.
	maxBound = 1024
	// patienceTicks is how long clients wait for a try.
	patienceTicks = 10
	// growingTicks tells an overload from a burst, which a node has taken in after two or three ticks.
	growingTicks = 6
	// memoryTicks keeps the rare losses of a node that is only busy from adding up.
	memoryTicks = 20
	// calmTicks with few refusals, or of an outage, end the shedding.
	calmTicks = 6
)

// facts are about the tenants' accesses since the last tick.
type facts struct {
	served     int  // decided by the log while their callers still waited
	lost       int  // their callers left, or must send them again
	refused    int  // calls that got ErrShed
	inFlight   int  // now
	leaderless bool // now
	shortOfCPU bool // now
}

// isOutage reports that calls wait for a leader or a disk. Refusing them would help neither, and would keep clients from trying
// another node.
func (f facts) isOutage() bool {
	isStalled := f.served == 0 && !f.shortOfCPU
	return f.leaderless || isStalled
}

// verdict is what decide remembers from one tick to the next.
type verdict struct {
	bound int // of the accesses in flight; 0: the node does not shed

	// While the node has a backlog, but does not shed:
	ticks, served, lost int
	grew                int // in how many ticks the deficit grew
	deficit             int // when it last did

	calm int // while the node sheds: such ticks in a row
}

// decide says whether a node sheds until the next tick. The scenarios in testdata show it at work.
func decide(v verdict, f facts) verdict {
	switch {
	case v.bound > 0:
		return v.whileShedding(f)
	case f.inFlight < minBound:
		return verdict{}
	case v.ticks == memoryTicks:
		v = verdict{}
	}
	return v.whileBehind(f)
}

// whileBehind begins to shed once the deficit keeps growing, and is more than the node serves while a caller waits. Callers that
// each wait for their answer keep it constant, however many they are. It includes the lost accesses, since the backlog itself stops
// growing when callers time out.
func (v verdict) whileBehind(f facts) verdict {
	v.ticks, v.served, v.lost = v.ticks+1, v.served+f.served, v.lost+f.lost
	deficit := f.inFlight + v.lost
	if f.isOutage() || deficit <= v.deficit+v.deficit/16 {
		return v
	}
	v.grew, v.deficit = v.grew+1, deficit
	if v.grew >= growingTicks && deficit > patienceTicks*v.served/v.ticks {
		return shed(f)
	}
	return v
}

func (v verdict) whileShedding(f facts) verdict {
	if f.refused > f.served/20 && !f.isOutage() {
		return shed(f)
	}
	if v.calm++; v.calm == calmTicks {
		return verdict{}
	}
	return v
}

// shed allows what the node has just served in a tick, so that an access waits for about that long.
func shed(f facts) verdict { return verdict{bound: min(max(minBound, f.served), maxBound)} }
