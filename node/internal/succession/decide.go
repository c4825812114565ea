package succession

import (
	"cmp"
	"time"

	"github.com/hexrdev/hexrd/internal/vitals"
)

// Tick is the time between two calls of Decide.
const Tick = 100 * time.Millisecond

// An election stops all calls for about ten of the followers' log writes. If that is less than 1 s, a sick leader hands over at once.
// But if each write takes 300 ms, the election takes 3 s, which is worse than a short stall of the leader. So the leader hands over
// only after it has been sick for 2 s: the election's cost, less one second.
const (
	electionWrites = 10
	quickElection  = time.Second
)

// Facts are what a node knows at one tick.
type Facts struct {
	// Table comes from the regular poll. It is recent enough to find a symptom, but not to choose a successor.
	vitals.Table
	// Fresh has an entry for each other voter, with only what that voter has said since the symptom began.
	Fresh vitals.Entries

	Entry          uint64        // identifies the log entry that the leader is working on; 0: there is none
	StuckAfter     time.Duration // how long one entry may take before it counts as stuck
	Reached        bool          // a follower has called this node since the last tick
	UnreachedAfter time.Duration // how long the leader may go without such a call before it counts as unreachable

	RefusedSnapshotIn uint64 // the last term in which a follower needed a snapshot that this node could not send
}

// answers returns the fresh reports of the voters that could succeed this node.
func (f Facts) answers() vitals.Entries { return f.Fresh.Running() }

// canBeReplaced reports whether this node leads, and the other voters could form a quorum without it. With one or two voters, every
// quorum needs this node, so a sick node would hold up the cluster as a follower too.
func (f Facts) canBeReplaced() bool { return f.Self.Leads() && len(f.Others) >= f.Majority() }

// Decision is the result of Decide. It is empty for a healthy leader and for a follower. If it has a symptom but no successor, the
// node stays leader for now. The node must then ask the other voters for their reports, and pass those in Facts.Fresh at the next tick.
type Decision struct {
	Why       Symptom
	Successor string
}

// Decide says whether a node should hand over now, and why. The caller passes the Memory that Decide returned one Tick earlier.
func Decide(m Memory, f Facts) (Memory, Decision) {
	m.advance(f)
	why := None
	if m.owesSnapshot(f) { // this applies to two voters too: a cluster of three has only two while a member is being replaced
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

// healthierVoter returns the successor for a sick leader, or "" if the leader should stay. A hand-over needs two things. The other
// voters must include a majority that would serve better than the leader. And the leader must have been sick for long enough to
// justify the time that this majority needs for an election (see electionWrites).
func (m *Memory) healthierVoter(f Facts, why Symptom) string {
	healthy := f.answers().Where(matchesLeader)
	if why == SlowerDisk {
		healthy = healthy.Where(isMuchQuicker)
	}
	if len(healthy) < f.Majority() {
		return ""
	}
	electors := healthy.Where(func(a vitals.Entry) bool { return electionWrites*a.Writes().Latest < quickElection+m.lost })
	m.lost += Tick
	if len(electors) < f.Majority() {
		return ""
	}
	candidates := electors.Where(hasRightClock(f.answers()))
	isStuck := why == StuckEntry || why == StuckWrite
	if ahead := candidates.Where(hasAppliedMore); isStuck && len(ahead) > 0 { // a voter that has applied no more may hang at the same entry
		candidates = ahead
	}
	best := bestOf(candidates)
	if why == SlowerDisk && best.Writes().Slow > 0 { // that disk has slow writes too, so leadership would go round in circles
		return ""
	}
	return best.GetId()
}

// roomierVoter returns a successor that is less short of disk space than the leader, or "". Unlike healthierVoter, it does not
// require a healthy majority among the others: a node that is only low on space still counts towards the next leader's quorum.
// It waits until all voters have answered or failed to. Otherwise it would choose the first voter that answers, instead of the best.
func roomierVoter(f Facts) string {
	if !f.Fresh.AllAsked() {
		return ""
	}
	own, _ := f.Shortages()
	roomier := f.answers().Where(func(a vitals.Entry) bool { return a.Shortage() < own && !a.CatchingUp })
	return bestOf(roomier.Where(hasRightClock(f.answers()))).GetId()
}

// snapshotSender returns a successor that can send the snapshot that this leader cannot, or "". Like roomierVoter, it does not
// require a healthy majority among the others.
//
// It leaves out two kinds of voter, so that leadership cannot go round in circles. One has itself failed to send a snapshot, and
// reports that in its status. The other is so short of disk space that it would hand leadership back for that reason.
func snapshotSender(f Facts) string {
	if !f.Fresh.AllAsked() {
		return ""
	}
	_, majority := f.Shortages()
	able := f.answers().Where(func(a vitals.Entry) bool {
		return matchesLeader(a) && !a.CannotSendSnapshot && a.Shortage() <= majority
	})
	return bestOf(able.Where(hasRightClock(f.answers()))).GetId()
}
