package succession

import "time"

const (
	// A hand-over holds up calls even if it fails, so a sick leader tries one at most every 15 s.
	retryAfter = 15 * time.Second
	// A leader that is only slower still serves. If it is elected again, it stays until a minute after it gave way.
	slowerHold = time.Minute
	// A leader without room refuses every put, so it tries every second.
	retryIfFullAfter = time.Second
	// After a minute without symptoms, the earlier ones no longer count towards the cost of an election.
	forgetAfter = time.Minute
)

// Memory is what Decide keeps from one tick to the next. A node starts with the zero value.
type Memory struct {
	// now is the sum of all ticks. It stands still while the process is paused, as on a sleeping laptop, so a pause is no symptom.
	now time.Duration

	entry                  uint64 // Facts.Entry at the last tick
	stuckFor, unreachedFor time.Duration

	lost     time.Duration // how long this leader has been sick while a majority matched it
	lastSick time.Duration

	triedIn                                 uint64 // the term of a sick leader's last try, until that has succeeded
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
	// Only a new term shows that a try has succeeded. A leader whose writes take 4 s learns of it long after the transfer timed out.
	trying := m.triedIn != 0 && m.now < m.nextTry
	if trying && f.Self.Term > m.triedIn {
		m.triedIn, m.lost, m.nextTryIfSlower = 0, 0, m.now+slowerHold
	}
}
