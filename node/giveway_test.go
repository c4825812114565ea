package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node/raftlog"
)

// sickGroup is a group whose disks can block. Its timers are so long that only a test's own giveWay takes leadership from n1.
type sickGroup struct {
	*group
	disks map[string]*sync.Mutex
}

type lockedDisk struct {
	raft.LogStore
	mu *sync.Mutex
}

func (d lockedDisk) StoreLogs(logs []*raft.Log) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.LogStore.StoreLogs(logs)
}

func newSickGroup(t *testing.T, voters int) sickGroup {
	t.Helper()
	g := sickGroup{newGroup(t), map[string]*sync.Mutex{}}
	g.timers = Timers{Heartbeat: 2 * patience, Election: 2 * patience, Lease: 2 * patience}
	g.disk = func(id string, logs raft.LogStore) raft.LogStore {
		g.disks[id] = &sync.Mutex{}
		return lockedDisk{logs, g.disks[id]}
	}
	g.start("n1", true, false)
	for i := 2; i <= voters; i++ {
		id := fmt.Sprint("n", i)
		g.start(id, false, true)
		g.add(id)
	}
	g.must(g.put(g.node("n1"), "k"))
	g.agree()
	return g
}

// block blocks disks, and returns once an entry waits for them.
func (g sickGroup) block(ids ...string) (heal func()) {
	for _, id := range ids {
		g.disks[id].Lock()
	}
	heal = sync.OnceFunc(func() {
		for _, id := range ids {
			g.disks[id].Unlock()
		}
	})
	g.t.Cleanup(heal)
	leader := g.node("n1")
	last := leader.Status().LastIndex
	leader.tasks.Go(func(context.Context) { leader.leader.appendEmpty() })
	g.until("an entry", func() bool { return len(g.disks) == 1 || leader.Status().LastIndex > last })
	return heal
}

// watch runs an impatient giveWay on n1.
func (g sickGroup) watch() {
	w := g.node("n1").newGiveWay()
	w.check.timeout = 50 * time.Millisecond
	g.node("n1").tasks.Go(w.run)
}

// symptomAfter is what n1 finds after looking for that long with the default timers.
func (g sickGroup) symptomAfter(d time.Duration) (found symptom) {
	check := g.node("n1").newGiveWay().check
	check.timeout = time.Second
	for range d / check.interval() {
		found = check.look()
	}
	return found
}

func TestBlockedLeaderGivesWay(t *testing.T) {
	t.Parallel()
	for voters, blocked := range map[int][]string{3: {"n1"}, 5: {"n1", "n2"}} {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			t.Parallel()
			g := newSickGroup(t, voters)
			heal := g.block(blocked...)
			if early, late := g.symptomAfter(2900*time.Millisecond), g.symptomAfter(3100*time.Millisecond); early != noSymptom || late != stuckEntry {
				t.Errorf("before 3 s: %q; after: %q", early, late)
			}
			g.watch()
			g.until("a healthy leader", func() bool {
				id, _ := g.node("n3").Leader()
				return id != "" && !slices.Contains(blocked, id)
			})
			g.must(g.get(g.node("n3"), "k"))
			heal()
			g.must(g.get(g.node("n1"), "k"))
			g.agree()
		})
	}
}

// TestLeaderStaysWithoutABetterMajority: the blocked followers answer heartbeats, which must not count.
func TestLeaderStaysWithoutABetterMajority(t *testing.T) {
	t.Parallel()
	for _, blocked := range [][]string{{"n1", "n2"}, {"n2", "n3"}, {"n1", "n2", "n3"}} {
		t.Run(fmt.Sprint(blocked), func(t *testing.T) {
			t.Parallel()
			g := newSickGroup(t, 3)
			g.block(blocked...)
			g.watch()
			g.until("a warning", func() bool { return g.log.holds("too few other voters keep up") })
			confirmed := inBackground(g.node("n1").raft.Load().VerifyLeader().Error)
			g.until("a round of heartbeats", func() bool { return len(confirmed) > 0 })
			g.must(<-confirmed)
			if g.log.holds("transferring leadership") {
				t.Error("the leader gave way")
			}
		})
	}
}

func TestOneOrTwoVotersKeepTheirLeader(t *testing.T) {
	t.Parallel()
	for _, voters := range []int{1, 2} {
		g := newSickGroup(t, voters)
		heal := g.block("n1")
		if found := g.symptomAfter(time.Minute); found != noSymptom {
			t.Errorf("with %d voters: %q", voters, found)
		}
		heal()
		g.must(g.get(g.node("n1"), "k"))
	}
}

func TestLeaderNoticesThatNobodyReachesIt(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	if found := g.symptomAfter(2 * reportInterval); found == unreached {
		t.Error("one lost report is a symptom")
	}
	g.mu.Lock()
	g.turned = func(*fsmpb.Proposal) error { return refusal.NotReached }
	g.mu.Unlock()
	g.until("the symptom", func() bool { return g.symptomAfter(12*time.Second) == unreached })
}

func TestNodeGivesWayOnceAMinute(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	g.block("n1")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	w, transfers := g.node("n1").newGiveWay(), 0
	w.check.timeout = 10 * time.Millisecond
	w.transfer = func(context.Context, string) error { // as if leadership came straight back
		transfers++
		time.AfterFunc(300*time.Millisecond, cancel)
		return nil
	}
	if w.run(ctx); transfers != 1 {
		t.Errorf("%d transfers", transfers)
	}
}

// statuses are other nodes that only answer Status.
type statuses struct {
	Peers
	of map[string]PeerStatus
}

func (s statuses) Status(_ context.Context, id, _ string) (PeerStatus, error) {
	status := s.of[id]
	status.ID = id
	return status, nil
}

func TestWhoSucceedsASickLeader(t *testing.T) {
	t.Parallel()
	w := newSickGroup(t, 3).node("n1").newGiveWay()
	with := func(latest, slow time.Duration) PeerStatus {
		return PeerStatus{LastIndex: 9, Applied: 8, Writes: raftlog.WriteTimes{Latest: latest, Slow: slow}}
	}
	const ms = time.Millisecond
	healthy, stalling, slow, released := with(ms, 0), with(2*ms, time.Second), with(300*ms, 300*ms), with(0, 0)
	for name, c := range map[string]struct {
		n2, n3 PeerStatus
		why    symptom
		lost   time.Duration
		want   string
	}{
		"the quicker disk":                      {stalling, healthy, slowerDisk, 0, "n3"},
		"a quick disk before an unknown one":    {released, healthy, stuckEntry, 0, "n3"},
		"an unknown disk before a slow one":     {released, stalling, stuckEntry, 0, "n2"},
		"disks that stall in turn":              {stalling, stalling, slowerDisk, time.Hour, ""},
		"one stall is no slow election's worth": {healthy, slow, stuckEntry, time.Second, ""},
		"several stalls are":                    {healthy, slow, stuckEntry, 3 * time.Second, "n2"},
		"a stall of all disks is over":          {with(4*time.Second, 0), with(4*time.Second, 0), stuckEntry, time.Second, ""},
		"a store is stuck":                      {healthy, PeerStatus{LastIndex: 9, Applied: 7}, stuckEntry, time.Hour, ""},
		"a follower is cut off":                 {healthy, PeerStatus{LastIndex: 9, Applied: 8, CutOff: true}, unreached, 0, ""},
		"a follower leads already":              {healthy, PeerStatus{LastIndex: 9, Applied: 8, Leads: true}, stuckEntry, 0, ""},
		"a follower has a newer leader":         {healthy, PeerStatus{LastIndex: 9, Applied: 8, Term: 1}, stuckEntry, 0, ""},
	} {
		w.peers.Peers, w.lost = statuses{of: map[string]PeerStatus{"n2": c.n2, "n3": c.n3}}, c.lost
		if got := w.successor(t.Context(), healthy, c.why); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
