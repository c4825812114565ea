package node

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestClock(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		offsets  []int64 // of the others, in seconds
		majority int
		want     error
	}{
		{nil, 1, nil},
		{nil, 2, errClockUnknown},
		{[]int64{0}, 3, errClockUnknown},
		{[]int64{1, 2}, 2, nil},
		{[]int64{100}, 2, nil}, // of two, the one behind stamps
		{[]int64{-100}, 2, errClockWrong},
		{[]int64{100, 100}, 2, errClockWrong},
		{[]int64{-100, -101}, 2, errClockWrong},
		{[]int64{100, 0}, 2, nil},
		{[]int64{-100, 0}, 2, nil},
		{[]int64{100, 100, 0, 0}, 3, nil},
		{[]int64{9, 9, 9, 0}, 3, errClockWrong},
	} {
		k, others := newClock(time.Now), []*fsmpb.Server(nil)
		for i, o := range c.offsets {
			others = append(others, &fsmpb.Server{Id: fmt.Sprint(i)})
			k.record(fmt.Sprint(i), time.Now().Add(time.Duration(o)*time.Second).UnixNano())
		}
		if _, err := k.check(others, c.majority); !errors.Is(err, c.want) {
			t.Errorf("%v of %d: %v", c.offsets, c.majority, err)
		}
	}
}

// TestClockJumps: what others said stays true when this node's clock jumps.
func TestClockJumps(t *testing.T) {
	t.Parallel()
	var off time.Duration
	k := newClock(func() time.Time { return time.Now().Add(off) })
	k.record("a", time.Now().UnixNano())
	k.record("b", time.Now().UnixNano())
	others := []*fsmpb.Server{{Id: "a"}, {Id: "b"}}
	if _, err := k.check(others, 2); err != nil {
		t.Fatal(err)
	}
	for _, off = range []time.Duration{time.Minute, -time.Minute} {
		if _, err := k.check(others, 2); !errors.Is(err, errClockWrong) {
			t.Errorf("a jump by %s: %v", off, err)
		}
	}
}

const tenYears = 10 * 365 * 24 * time.Hour

// TestLeaderWithAWrongClock: its clock jumps while it leads, or was wrong before
// it led, ahead or behind. Nothing it says reaches the log, and another node
// leads.
func TestLeaderWithAWrongClock(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	for _, off := range []time.Duration{tenYears, -tenYears} {
		t.Run(off.String(), func(t *testing.T) {
			t.Parallel()
			g := three(t, Limits{})
			g.must(g.put(g.leader(), "k"))
			wrong := g.leader()
			g.shift(off, wrong.cfg.ID)
			for i := range 6 { // through every node
				g.must(g.put(g.node(fmt.Sprintf("n%d", i%3+1)), fmt.Sprint("k", i)))
			}
			if id := g.leader().cfg.ID; id == wrong.cfg.ID {
				t.Errorf("%s still leads", id)
			}
			g.changed("an election with a wrong clock", func(leader *Node) error { return leader.Transfer(t.Context(), wrong.cfg.ID) })
			for i := range 3 {
				g.must(g.put(g.node(fmt.Sprintf("n%d", i%3+1)), fmt.Sprint("again", i)))
			}
			if at := time.Unix(0, g.leader().Store().State().Time); time.Since(at).Abs() > time.Minute {
				t.Errorf("the time in the log is %s", at)
			}
		})
	}
}

// TestSuccessorHasARightClock: the clocks of the leader and of n2 jump together, and only n2 has room.
func TestSuccessorHasARightClock(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 5)
	for _, id := range []string{"n3", "n4", "n5"} {
		g.disks[id].leave(4)
	}
	for _, off := range []time.Duration{time.Minute, -time.Minute} {
		g.shift(off, "n1", "n2")
		if to, err := g.node("n1").successor(t.Context(), ""); err != nil || to.GetId() == "n2" {
			t.Errorf("with two clocks off by %s, the successor is %q: %v", off, to.GetId(), err)
		}
	}
}

// TestTwoWrongClocksStampNothing: a new leader of five voters has heard only from n2 and n3. Its own clock and n2's are ten years ahead,
// and so is the median of those three.
func TestTwoWrongClocksStampNothing(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 5)
	g.shift(tenYears, "n1", "n2")
	n1 := g.node("n1")
	clock := leaderClock{clock: newClock(n1.cfg.Now), members: n1.members, peers: n1.peers}
	for _, id := range []string{"n2", "n3"} {
		clock.record(id, g.node(id).cfg.Now().UnixNano())
	}
	if now, err := clock.time(t.Context(), false); !errors.Is(err, errClockWrong) {
		t.Errorf("the leader would stamp %s: %v", now, err)
	}
}

// TestClockSteps: the leader's clock is right when it is compared with the others', and
// ten years ahead at the next reading. That one must not be stamped.
func TestClockSteps(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := three(t, Limits{})
	leader, follower := g.leader(), g.follower()
	g.must(g.put(follower, "k"))
	g.shift(tenYears, leader.cfg.ID)
	g.mu.Lock()
	g.flickers = leader.cfg.ID
	g.mu.Unlock()
	for i := range 4 {
		g.must(g.put(follower, fmt.Sprint("k", i)))
	}
	if at := time.Unix(0, g.leader().Store().State().Time); time.Since(at).Abs() > time.Minute {
		t.Errorf("the time in the log is %s", at)
	}
}

// TestLearnersClockDoesNotCount: a node joins a cluster of one, and its clock is slow.
func TestLearnersClockDoesNotCount(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	first := g.start("n1", true, false)
	g.shift(-time.Hour, "n2")
	g.start("n2", false, true)
	g.admit("n2")
	g.must(g.put(g.node("n2"), "k")) // tells the leader what time n2 has
	for i := range 3 {
		g.must(g.put(first, fmt.Sprint("k", i)))
	}
}

// TestTwoClocksDisagree: with one of three nodes away nobody can tell who is
// right. Time must not jump ahead.
func TestTwoClocksDisagree(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := three(t, Limits{})
	leader := g.leader()
	g.must(g.put(leader, "k"))
	for _, id := range []string{"n1", "n2", "n3"} {
		if id != leader.cfg.ID {
			g.stop(id)
			break
		}
	}
	g.shift(tenYears, leader.cfg.ID)
	g.must(g.put(leader, "k2"))
	if at := time.Unix(0, g.leader().Store().State().Time); time.Since(at).Abs() > time.Minute {
		t.Errorf("the time in the log is %s", at)
	}
}

// TestRememberedClockCausesNoElectionStorm: the leader's clock falls behind, and only the leader remembers the clock of a voter that
// is down. It then finds itself outvoted, while the other node defers to it as the slower of two.
func TestRememberedClockCausesNoElectionStorm(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := three(t, Limits{})
	for _, id := range []string{"n1", "n2", "n3"} {
		g.must(g.put(g.node(id), id)) // reports its clock
	}
	g.stop(g.follower().cfg.ID)
	leader := g.leader()
	g.shift(-time.Hour, leader.cfg.ID)
	before := leader.members.raft.Load().CurrentTerm()
	err := g.put(leader, "k2")
	if elections := leader.members.raft.Load().CurrentTerm() - before; err != nil || elections > 50 {
		t.Errorf("%d elections, %v", elections, err)
	}
}
