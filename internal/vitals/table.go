package vitals

import (
	"cmp"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/internal/disktime"
)

// Table is what a node knows about the voters at one moment. Its reports are shared, so nobody may change them.
type Table struct {
	Self   *Report // this node's own report, of that moment
	Others Entries // one for each other voter
}

// Entry is what a node knows about one other member. It is zero until the first question to that member has ended.
type Entry struct {
	// Report is the member's latest, however old that is. It is nil if the member has never answered.
	*Report
	// Answered says that the report is the answer to the latest question. If it is false, that question failed.
	Answered bool
	// AskedAt is when the latest question was sent. So it bounds the age of the answer.
	AskedAt time.Time
	// Asker is the asking node's own report from before that question, for comparison.
	Asker *Report
}

// Shortage is 0 while the member's disk has room for puts, and higher the fuller it is.
func (e Entry) Shortage() int { return Space(e.GetDisk()).shortage() }

// Entries are those of several members.
type Entries []Entry

// Where returns the entries that pass a test, in a new slice.
func (all Entries) Where(keep func(Entry) bool) Entries {
	return slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return !keep(e) })
}

// Running returns the members that answered their latest question, and whose raft runs.
func (all Entries) Running() Entries {
	return all.Where(func(e Entry) bool { return e.Answered && !e.RaftIsDown() })
}

// AllAsked reports whether each member has either answered or failed to.
func (all Entries) AllAsked() bool {
	return !slices.ContainsFunc(all, func(e Entry) bool { return e.AskedAt.IsZero() })
}

// Majority returns how many voters form a majority. Like the other methods, it counts this node as a voter.
func (t Table) Majority() int { return (1+len(t.Others))/2 + 1 }

func (t Table) reachesMajority() bool { return 1+len(t.Others.Running()) >= t.Majority() }

// IsAlone reports whether a leader reaches this node, but this node reaches no other voter. Heartbeats show only the first of these.
func (t Table) IsAlone() bool {
	return t.Self.Leader != "" && len(t.Others) > 0 && len(t.Others.Running()) == 0
}

// IsLeftOut reports whether this node has no leader, and no election will give it one. That is so if it reaches no majority, or if
// the others have a leader. A report from an earlier term, or from before this node lost its leader, does not show that they have one.
func (t Table) IsLeftOut() bool {
	leadsWithoutUs := func(e Entry) bool { return e.Leads() && e.Term >= t.Self.Term && e.Asker.Leader == "" }
	return t.Self.Leader == "" && (!t.reachesMajority() || slices.ContainsFunc(t.Others.Running(), leadsWithoutUs))
}

// DisksStall reports whether the disks that a commit needs are so slow that reads fail. It needs the leader's and a majority's.
func (t Table) DisksStall() bool {
	running := append(t.Others.Running(), Entry{Report: t.Self})
	stalled := running.Where(func(e Entry) bool { return e.Writes().Latest >= disktime.StalledWrite })
	newest := slices.MaxFunc(running, func(a, b Entry) int { return cmp.Compare(a.Term, b.Term) })
	leads := func(e Entry) bool { return e.Leads() && e.Term == newest.Term } // a stalled leader is late to learn of a newer one
	return t.reachesMajority() && (len(running)-len(stalled) < t.Majority() || slices.ContainsFunc(stalled, leads))
}

// Space returns the best state such that a majority of the voters' disks is in that state or a better one.
//
// A voter that does not answer keeps its state, since an outage of the network or of SPIRE fills no disk. One that has never
// answered counts as having room. Otherwise a leader that has just started would refuse puts.
func (t Table) Space() Space {
	states := []Space{Space(t.Self.Disk)}
	for _, e := range t.Others {
		states = append(states, Space(e.GetDisk()))
	}
	slices.Sort(states)
	return states[t.Majority()-1]
}

// Shortages returns the Entry.Shortage of this node's disk, and that of the majority's Space.
func (t Table) Shortages() (own, majority int) {
	return Space(t.Self.Disk).shortage(), t.Space().shortage()
}
