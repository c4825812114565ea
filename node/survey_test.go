package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/node/raftlog"
)

func TestSurveyJudgesThreeVoters(t *testing.T) {
	stall := raftlog.WriteTimes{Latest: 4 * time.Second}
	follower, leader, stalled := PeerStatus{}, PeerStatus{Leads: true}, PeerStatus{Writes: stall}
	for name, c := range map[string]struct {
		voters         []PeerStatus
		hasLeader      bool
		atFirst, in30s Contact
	}{
		"the leader is unreachable":   {voters: []PeerStatus{follower, follower}, hasLeader: true},
		"an election":                 {voters: []PeerStatus{follower, follower}},
		"a spare follower is stalled": {voters: []PeerStatus{stalled, leader, follower}, hasLeader: true},
		"a former leader is stalled":  {voters: []PeerStatus{{Leads: true, Term: 2, Writes: stall}, {Leads: true, Term: 3}, {Term: 3}}, hasLeader: true},
		"no outgoing connections":     {[]PeerStatus{follower}, true, Contact{}, Contact{CutOff: true}},
		"a partition":                 {[]PeerStatus{follower}, false, Contact{LeftOut: true}, Contact{LeftOut: true}},
		"no incoming connections":     {[]PeerStatus{follower, leader, follower}, false, Contact{LeftOut: true}, Contact{LeftOut: true}},
		"a needed one is stalled":     {[]PeerStatus{leader, stalled}, true, Contact{Stalled: true}, Contact{Stalled: true}},
		"the leader is stalled":       {[]PeerStatus{follower, follower, {Leads: true, Writes: stall}}, true, Contact{Stalled: true}, Contact{Stalled: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s survey
			expect := func(voters []PeerStatus, want Contact) {
				t.Helper()
				if got := s.judge(voters, 2, c.hasLeader); got != want {
					t.Errorf("%s: got %+v, want %+v", name, got, want)
				}
			}
			expect(c.voters, c.atFirst)
			time.Sleep(29 * time.Second)
			expect(c.voters, c.atFirst)
			time.Sleep(time.Second)
			expect(c.voters, c.in30s)
			expect([]PeerStatus{follower, follower}, Contact{})
			expect(c.voters, c.atFirst)
		})
	}
}

func TestEveryNodeLearnsThatAllDisksStall(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	heal := g.block("n1", "n2", "n3")
	for id := range g.disks {
		g.until(id+" to report the stall", func() bool { return g.node(id).Contact().Stalled && g.node(id).Status().Writes.Slow > 0 })
	}
	heal()
	g.until("the stall to end", func() bool { return g.get(g.node("n2"), "k") == nil && !g.node("n2").Contact().Stalled })
}
