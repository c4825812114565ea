package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// copyDir is a backup of a node that does not run.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

// TestOlderCopyIsRefused: a voter whose disk went back in time does not take part
// again, whether the others ran on or all start anew, with stores behind their
// logs.
func TestOlderCopyIsRefused(t *testing.T) {
	t.Parallel()
	t.Run("among others that run", func(t *testing.T) { olderCopy(t, false) })
	t.Run("when all start", func(t *testing.T) { olderCopy(t, true) })
}

func olderCopy(t *testing.T, all bool) {
	t.Parallel()
	g := three(t, Limits{})
	dir, backup := filepath.Join(g.dir, "n3"), filepath.Join(g.dir, "backup")
	g.must(g.put(g.node("n3"), "before"))
	g.stop("n3")
	copyDir(t, dir, backup)
	n := g.start("n3", false, false)
	for i := range 30 {
		g.must(g.put(n, fmt.Sprint("k", i)))
	}
	index := g.leader().Store().State().Index // what goes through a node need not be on its disk yet
	g.until("n3 to have it", func() bool { return n.Store().State().Index >= index })
	g.must(g.put(n, "last"))
	g.stop("n3")
	g.must(os.RemoveAll(dir))
	copyDir(t, backup, dir)
	if all {
		for _, id := range []string{"n1", "n2"} {
			g.stop(id)
			g.must(os.RemoveAll(filepath.Join(g.dir, id, storeDir))) // what power loss may leave
		}
	}
	n = g.start("n3", false, false)
	if all {
		g.start("n1", false, false)
		g.start("n2", false, false)
	}
	g.until("the older copy to end", func() bool { return n.Err() != nil })
	if !errors.Is(n.Err(), ErrRolledBack) {
		t.Fatalf("an older copy of a voter's disk ended with %v", n.Err())
	}
	g.must(g.put(g.leader(), "goes-on"))
}

// TestOlderCopyIsRefusedInAQuietCluster: no entry has followed the follower's last report, so only the leader's memory has it.
func TestOlderCopyIsRefusedInAQuietCluster(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := three(t, Limits{IdleInterval: time.Hour})
	dir, backup := filepath.Join(g.dir, "n3"), filepath.Join(g.dir, "backup")
	g.stop("n3")
	copyDir(t, dir, backup)
	for i := range 5 {
		g.must(g.put(g.leader(), fmt.Sprint("k", i)))
	}
	index := g.leader().Store().State().Index
	g.start("n3", false, false)
	g.until("the leader to know how far n3 has come", func() bool {
		mark, _ := g.leader().Mark("n3")
		return mark >= index
	})
	g.stop("n3")
	g.must(errors.Join(os.RemoveAll(dir), os.Rename(backup, dir)))
	n := g.start("n3", false, false)
	g.until("the older copy to end", func() bool { return errors.Is(n.Err(), ErrRolledBack) })
}

// TestCopyOfSecondNodeIsRefused: the copy is from the time when the first node was the only voter.
func TestCopyOfSecondNodeIsRefused(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	dir, backup := filepath.Join(g.dir, "n2"), filepath.Join(g.dir, "backup")
	g.start("n1", true, false)
	g.start("n2", false, true)
	g.admit("n2")
	g.stop("n2")
	copyDir(t, dir, backup)
	n := g.start("n2", false, false)
	g.until("n2 to take part", func() bool { return g.put(n, "k") == nil })
	g.promote("n2")
	for i := range 10 { // each tells n2's mark
		g.must(g.put(n, fmt.Sprint("k", i)))
	}
	g.stop("n2")
	g.must(errors.Join(os.RemoveAll(dir), os.Rename(backup, dir)))
	n = g.start("n2", false, false)
	select {
	case <-n.Started():
		t.Fatal("an older copy of a voter's disk took part")
	case <-n.Done():
	}
	if !errors.Is(n.Err(), ErrRolledBack) {
		t.Errorf("it ended with %v", n.Err())
	}
}

// TestOneRemembers: of three nodes one was away while another one wrote what its disk then
// loses, and the third, which knows that, starts last. The older copy waits for it.
func TestOneRemembers(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	g.timers.RollbackWait = time.Hour
	g.voters()
	dir, backup := filepath.Join(g.dir, "n3"), filepath.Join(g.dir, "backup")
	g.must(g.put(g.node("n3"), "before"))
	g.stop("n3")
	copyDir(t, dir, backup)
	n := g.start("n3", false, false)
	g.until("n3 to take part", func() bool { return g.put(n, "k") == nil })
	g.stop("n2")
	for i := range 10 { // each tells n3's mark
		g.must(g.put(n, fmt.Sprint("k", i)))
	}
	g.stop("n3")
	g.stop("n1")
	g.must(os.RemoveAll(dir))
	copyDir(t, backup, dir)
	n = g.start("n3", false, false)
	g.start("n2", false, false)
	g.until("n3 to wait for n1", func() bool {
		select {
		case <-n.Started():
			t.Fatal("an older copy of a voter's disk took part")
		default:
		}
		return g.log.holds("for more members to confirm")
	})
	if role := n.Report().Role; role != "starting" {
		t.Errorf("the node that waits says that it is %s", role)
	}
	g.start("n1", false, false)
	<-n.Done()
	if !errors.Is(n.Err(), ErrRolledBack) {
		t.Errorf("it ended with %v", n.Err())
	}
	g.must(g.get(g.leader(), "k9"))
}

// TestNobodyKnowsIt: a node that was removed, or whose directory is another
// cluster's, ends and says so.
func TestNobodyKnowsIt(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	for refused, why := range map[*refusal.Error]error{refusal.NotMember: ErrRemoved, refusal.WrongCluster: ErrForeign, refusal.NewerEpoch: ErrLeftBehind} {
		t.Run(refused.Reason, func(t *testing.T) {
			t.Parallel()
			g := newGroup(t).steady()
			away := "n3"
			if g.leader().cfg.ID == away {
				away = "n2"
			}
			g.stop(away)
			g.mu.Lock()
			g.asked = func(from string) error {
				if from == away {
					return refused
				}
				return nil
			}
			g.mu.Unlock()
			n := g.start(away, false, false)
			<-n.Done()
			if !errors.Is(n.Err(), why) {
				t.Errorf("it ended with %v", n.Err())
			}
		})
	}
}

// TestRestartWithoutOthers: a node that nobody answers waits, says what for, and
// takes part once a majority is there, whoever starts first.
func TestRestartWithoutOthers(t *testing.T) {
	t.Parallel()
	g := three(t, Limits{})
	g.must(g.put(g.leader(), "k"))
	for _, id := range []string{"n1", "n2", "n3"} {
		g.stop(id)
	}
	alone := g.start("n1", false, false)
	g.until("a word about the wait", func() bool { return g.log.holds("waiting for a majority") })
	select {
	case <-alone.Started():
		t.Fatal("it took part alone")
	default:
	}
	g.start("n2", false, false)
	g.must(g.get(g.leader(), "k"))
}

// TestReports: a proposal without accesses tells the leader a mark, which is in
// the next entry; one in another node's name is refused.
func TestReports(t *testing.T) {
	t.Parallel()
	g := newGroup(t).steady()
	leader := g.leader()
	report := func(from string, mark *fsmpb.Mark) error {
		data, err := proto.Marshal(&fsmpb.Proposal{Format: proposalFormat, Mark: mark})
		if err != nil {
			t.Fatal(err)
		}
		_, err = leader.HandlePropose(t.Context(), from, data)
		return err
	}
	for name, mark := range map[string]*fsmpb.Mark{"none": nil, "another's": {Node: "n1", Index: 1}} {
		if err := report("n2", mark); !errors.Is(err, refusal.InvalidProposal) {
			t.Errorf("%s: %v", name, err)
		}
	}
	g.must(g.put(leader, "k"))
	want := leader.Store().State().Index - 1
	g.must(report("n2", &fsmpb.Mark{Node: "n2", Index: want, Term: 7}))
	g.must(report("n3", &fsmpb.Mark{Node: "n3", Index: 1 << 40, Term: 9})) // more than there is: not believed
	g.must(g.put(leader, "k"))
	if index, term := leader.Store().State().Mark("n2"); index < want || term < 7 {
		t.Errorf("mark of n2: %d in term %d", index, term)
	}
	if index, _ := leader.Store().State().Mark("n3"); index >= 1<<40 {
		t.Errorf("mark of n3: %d", index)
	}
}

// TestMarkIsWhatTheLogHolds: a follower whose store came by a snapshot that was
// made while the leader applied more reports no more than its log and snapshots
// hold: it would be refused at its next start for what it never had.
func TestMarkIsWhatTheLogHolds(t *testing.T) {
	t.Parallel()
	g := newGroup(t).steady()
	g.must(g.put(g.leader(), "k"))
	n := g.follower()
	id := g.keys.ClusterID()
	data, err := proto.Marshal(&fsmpb.Entry{Format: fsmpb.EntryFormat, Time: n.Store().State().Time, ClusterId: id[:], Leader: "n1"})
	g.must(err)
	ahead := n.raft.Load().LastIndex() + 1000
	_, err = n.Store().Apply(ahead, n.raft.Load().CurrentTerm(), data, false)
	g.must(err)
	if got := n.Store().State().Index; got != ahead {
		t.Fatalf("the store stands at %d, not %d: the test shows nothing", got, ahead)
	}
	if m := ownMark(n.members, n.store); m.GetIndex() > n.raft.Load().LastIndex() {
		t.Errorf("its mark is %d, its log ends at %d", m.GetIndex(), n.raft.Load().LastIndex())
	}
}
