package succession

import "time"

const (
	// A hand-over holds up calls even if it fails, so a sick leader tries to hand over at most every 15 s.
	retryAfter = 15 * time.Second
	// A leader whose disk is only slower than the others still serves calls. So if a sick leader hands over and is elected again,
	// it ignores the symptom SlowerDisk until a minute has passed since that hand-over.
	slowerHold = time.Minute
	// A leader that is short of disk space stops once that disk is full, so it tries to hand over every second.
	retryIfFullAfter = time.Second
	// After a minute without sickness, Memory.lost starts again at zero. So an old stall does not help to justify a slow election.
	forgetAfter = time.Minute
)

// Memory is what Decide keeps from one tick to the next. A node starts with the zero value.
type Memory struct {
	// now is the sum of all ticks. It stands still while the process is paused, as on a sleeping laptop. So an entry does not count
	// as stuck just because the process was paused.
	now time.Duration

	entry                  uint64 // Facts.Entry at the last tick
	stuckFor, unreachedFor time.Duration

	lost     time.Duration // how long this leader has been sick while a majority of the voters could have taken over
	lastSick time.Duration

	triedIn                                 uint64 // the term in which this sick leader last tried to hand over; 0 after a success
	nextTry, nextTryIfSlower, nextTryIfFull time.Duration
}

// advance counts one tick.
func (m *Memory) advance(f Facts) {
	m.now += Tick
	m.stuckFor += Tick
	m.unreachedFor += Tick
	if !f.canBeReplaced() || f.Entry == 0 || f.Entry != m.entry {
		m.entry, m.stuckFor = f.Entry, 0
	}
	if !f.canBeReplaced() || f.Reached {
		m.unreachedFor = 0
	}
	if m.now-m.lastSick > forgetAfter {
		m.lost = 0
	}
	// Only a new term shows that a hand-over has succeeded. The transfer's own result does not: a leader whose writes take 4 s
	// learns of the new term long after its transfer has timed out.
	trying := m.triedIn != 0 && m.now < m.nextTry
	if trying && f.Self.Term > m.triedIn {
		m.triedIn, m.lost, m.nextTryIfSlower = 0, 0, m.now+slowerHold
	}
}
