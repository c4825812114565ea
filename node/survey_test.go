package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/internal/vitals"
)

func TestSurveyJudgesThreeVoters(t *testing.T) {
	const stall = int64(4 * time.Second)
	follower, leader, stalled := &vitals.Report{}, &vitals.Report{Role: "leader"}, &vitals.Report{LatestWrite: stall}
	for name, c := range map[string]struct {
		voters         []*vitals.Report
		hasLeader      bool
		atFirst, in30s Contact
	}{
		"the leader is unreachable":   {voters: []*vitals.Report{follower, follower}, hasLeader: true},
		"an election":                 {voters: []*vitals.Report{follower, follower}},
		"a spare follower is stalled": {voters: []*vitals.Report{stalled, leader, follower}, hasLeader: true},
		"a former leader is stalled":  {voters: []*vitals.Report{{Role: "leader", Term: 2, LatestWrite: stall}, {Role: "leader", Term: 3}, {Term: 3}}, hasLeader: true},
		"no outgoing connections":     {[]*vitals.Report{follower}, true, Contact{}, Contact{CutOff: true}},
		"a partition":                 {[]*vitals.Report{follower}, false, Contact{LeftOut: true}, Contact{LeftOut: true}},
		"no incoming connections":     {[]*vitals.Report{follower, leader, follower}, false, Contact{LeftOut: true}, Contact{LeftOut: true}},
		"a needed one is stalled":     {[]*vitals.Report{leader, stalled}, true, Contact{Stalled: true}, Contact{Stalled: true}},
		"the leader is stalled":       {[]*vitals.Report{follower, follower, {Role: "leader", LatestWrite: stall}}, true, Contact{Stalled: true}, Contact{Stalled: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s survey
			expect := func(voters []*vitals.Report, want Contact) {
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
			expect([]*vitals.Report{follower, follower}, Contact{})
			expect(c.voters, c.atFirst)
		})
	}
}

func TestEveryNodeLearnsThatAllDisksStall(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	heal := g.block("n1", "n2", "n3")
	for id := range g.disks {
		g.until(id+" to report the stall", func() bool { return g.node(id).Contact().Stalled && g.node(id).Report().Writes().Slow > 0 })
	}
	heal()
	g.until("the stall to end", func() bool { return g.get(g.node("n2"), "k") == nil && !g.node("n2").Contact().Stalled })
}
