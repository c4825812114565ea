package succession

import (
	"cmp"
	"time"
)

// Tick is the time between two calls of Decide.
const Tick = 100 * time.Millisecond

// An election costs about ten log writes, and any symptom is worth an election of 1 s. If the followers' writes take 300 ms, it takes
// 3 s, so the symptom must first last 2 s. That way, one stall causes no longer outage than itself.
const (
	electionWrites = 10
	quickElection  = time.Second
)

// Facts are what a node knows at one tick.
type Facts struct {
	Self   Voter
	Voters int // how many there are, including this node

	Entry          uint64        // identifies the entry in progress; 0: there is none
	StuckAfter     time.Duration // how long one entry may take
	Reached        bool          // a follower has called since the last tick
	UnreachedAfter time.Duration // how long no follower may call

	CPUDelay time.Duration // like Self.Disk.Delay, but of long waits for a processor

	RefusedSnapshotIn uint64 // the last term in which a follower needed a snapshot that this node could not send

	MajorityShortage int      // a majority of the voters has at most this Voter.Shortage
	Survey           []Answer // always there, but seconds old: enough to find a symptom, but not to choose a successor

	Answers  []Answer // each voter's latest since the symptom began
	AskedAll bool     // since then, each voter has answered or failed to
}

func (f Facts) majority() int { return f.Voters/2 + 1 }

// canBeReplaced is false with one or two voters, since every quorum needs this node anyway.
func (f Facts) canBeReplaced() bool { return f.Self.Leads && f.Voters > f.majority() }

// Decision is empty for a healthy leader and for a follower. A leader with a symptom but no successor stays, and must ask the other
// voters for the next tick's Facts.Answers.
type Decision struct {
	Why       Symptom
	Successor string
}

// Decide says whether a node should hand over now, and why. It takes the memory that it returned one Tick earlier.
func Decide(m Memory, f Facts) (Memory, Decision) {
	m.advance(f)
	why := None
	if m.owesSnapshot(f) { // also with two voters, which is what three are while one is replaced
		if to := snapshotSender(f); to != "" {
			m.nextTry = m.now + retryAfter
			return m, Decision{NoSnapshot, to}
		}
		why = NoSnapshot
	}
	if !f.canBeReplaced() {
		return m, Decision{Why: why}
	}
	if sickness := m.sickness(f); sickness != None {
		why, m.lastSick = sickness, m.now
		if to := m.healthierVoter(f, why); to != "" {
			m.triedIn, m.nextTry = f.Self.Term, m.now+retryAfter
			return m, Decision{why, to}
		}
	}
	if m.lacksSpace(f) {
		if to := roomierVoter(f); to != "" {
			m.nextTryIfFull = m.now + retryIfFullAfter
			return m, Decision{LowSpace, to}
		}
		why = cmp.Or(why, LowSpace)
	}
	return m, Decision{Why: why}
}

// healthierVoter returns "" unless a majority without the leader would serve better, and its election is worth the time.
func (m *Memory) healthierVoter(f Facts, why Symptom) string {
	healthy := where(f.Answers, matchesLeader)
	if why == SlowerDisk {
		healthy = where(healthy, isMuchQuicker)
	}
	if len(healthy) < f.majority() {
		return ""
	}
	electors := where(healthy, func(a Answer) bool { return electionWrites*a.Disk.Latest < quickElection+m.lost })
	m.lost += Tick
	if len(electors) < f.majority() {
		return ""
	}
	candidates := where(electors, hasRightClock(f.Answers))
	isStuck := why == StuckEntry || why == StuckWrite
	if ahead := where(candidates, hasAppliedMore); isStuck && len(ahead) > 0 { // another store may hang at the same entry
		candidates = ahead
	}
	best := bestOf(candidates)
	if why == SlowerDisk && best.Disk.Slow > 0 { // the disks stall in turn, and leadership would circle
		return ""
	}
	return best.ID
}

// roomierVoter needs no healthy majority, since a leader that is only low on space still counts towards the next quorum.
// It waits for all answers, or else the first one would win.
func roomierVoter(f Facts) string {
	if !f.AskedAll {
		return ""
	}
	roomier := where(f.Answers, func(a Answer) bool { return a.Shortage < f.Self.Shortage && !a.CatchingUp })
	return bestOf(where(roomier, hasRightClock(f.Answers))).ID
}

// snapshotSender needs no healthy majority either. Leadership cannot circle, because a voter that has failed to send a snapshot says so
// from then on, and because one that would hand back for its lack of space is left out.
func snapshotSender(f Facts) string {
	if !f.AskedAll {
		return ""
	}
	able := where(f.Answers, func(a Answer) bool {
		return matchesLeader(a) && !a.CannotSendSnapshot && a.Shortage <= f.MajorityShortage
	})
	return bestOf(where(able, hasRightClock(f.Answers))).ID
}
