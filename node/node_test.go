package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/node/raftlog"
)

func TestThreeNodesAgree(t *testing.T) {
	t.Parallel()
	g := three(t, Limits{})
	for i := range 20 {
		g.must(g.put(g.node(fmt.Sprintf("n%d", i%3+1)), fmt.Sprint("k", i)))
		g.must(g.get(g.node(fmt.Sprintf("n%d", (i+1)%3+1)), fmt.Sprint("k", i)))
	}
	old := g.leader().cfg.ID
	g.stop(old)
	for id := range g.addrs {
		if id != old {
			for i := range 20 {
				g.must(g.get(g.node(id), fmt.Sprint("k", i)))
			}
		}
	}
	g.must(g.put(g.leader(), "after"))
	g.start(old, false, false)
	g.must(g.get(g.node(old), "after"))
	g.agree()
}

// TestFollowerComesBackBySnapshot: a follower that was away for longer than the
// log reaches gets a snapshot, also over a log that it holds.
func TestFollowerComesBackBySnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.limit.TrailingEntries = 5
	g.steady()
	g.must(g.put(g.leader(), "before"))
	away := "n3"
	if g.leader().cfg.ID == away {
		away = "n2"
	}
	g.stop(away)
	for i := range 50 {
		g.must(g.put(g.leader(), fmt.Sprint("k", i)))
	}
	for id, n := range g.nodes {
		if err := n.raft.Load().Snapshot().Error(); err != nil {
			t.Fatalf("snapshot of %s: %v", id, err)
		}
	}
	received := g.countSnapshots()
	g.start(away, false, false)
	leader := g.leader()
	g.until("the follower to catch up", func() bool {
		return g.node(away).Store().State().Index >= leader.Store().State().Index
	})
	if received.Load() == 0 {
		t.Fatal("it caught up without a snapshot: the test shows nothing")
	}
	g.must(g.get(g.node(away), "k49"))
	g.stop(away) // and it starts from what it was sent
	g.start(away, false, false)
	g.must(g.get(g.node(away), "k7"))
}

// TestConflictingLogUnderASnapshot is hashicorp/raft#697: a follower whose log
// reaches beyond the snapshot that it is sent, with entries of another history.
func TestConflictingLogUnderASnapshot(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := three(t, Limits{TrailingEntries: 1})
	g.must(g.put(g.leader(), "before"))
	away := "n3"
	if g.leader().cfg.ID == away {
		away = "n2"
	}
	g.stop(away)
	for i := range 30 {
		g.must(g.put(g.leader(), fmt.Sprint("k", i)))
	}
	conflict(t, g, away, 400)
	for _, n := range g.nodes {
		g.must(n.raft.Load().Snapshot().Error())
	}
	// Who led has entries at hand for the follower, from before they were in a snapshot.
	g.changed("another leader", func(leader *Node) error { return leader.Transfer(t.Context(), "") })
	g.limit = Limits{} // it would keep the conflicting entry in its trailing log
	n := g.start(away, false, false)
	leader := g.leader()
	g.until("the follower to catch up", func() bool { return n.Store().State().Index >= leader.Store().State().Index })
	g.must(g.get(n, "k29"))
	g.must(g.put(n, "after"))
	g.until("the follower to apply what came after", func() bool {
		return n.Store().State().Index >= leader.Store().State().Index
	})
	if !g.log.holds("restarting raft after a snapshot") {
		t.Error("raft was not started again over the snapshot")
	}
	if err := n.Err(); err != nil {
		t.Error(err)
	}
}

// conflict appends entries of a term that no leader had to a stopped node's log.
func conflict(t *testing.T, g *group, id string, until uint64) {
	t.Helper()
	logs, err := raftlog.Open(filepath.Join(g.dir, id, raftDir), raftlog.Config{Keys: g.keys})
	g.must(err)
	last, err := logs.LastIndex()
	g.must(err)
	var entries []*raft.Log
	for i := last + 1; i <= until; i++ {
		entries = append(entries, &raft.Log{Index: i, Term: 1, Type: raft.LogNoop, Data: []byte{}})
	}
	g.must(logs.StoreLogs(entries))
	g.must(logs.Close())
}

func TestNothingReadableInTheLog(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	for i := range 20 {
		g.must(g.put(n, fmt.Sprint("hidden-path-", i)))
	}
	g.must(n.raft.Load().Snapshot().Error())
	g.stop("n1")
	err := filepath.WalkDir(g.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		for _, s := range []string{"hidden-path", "acme/bot", "sealed value of"} {
			if bytes.Contains(data, []byte(s)) {
				t.Errorf("%q stands in clear in %s", s, d.Name())
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestStartOrder(t *testing.T) {
	t.Parallel()
	t.Run("an empty directory", func(t *testing.T) {
		t.Parallel()
		g := newGroup(t)
		if _, err := Open(g.config("n1", false)); !errors.Is(err, ErrEmpty) {
			t.Fatalf("error %v", err)
		}
	})
	t.Run("a store behind the snapshot is restored", func(t *testing.T) {
		t.Parallel()
		g := newGroup(t)
		g.limit = Limits{TrailingEntries: 1}
		n := g.start("n1", true, false)
		for i := range 20 {
			g.must(g.put(n, fmt.Sprint("k", i)))
		}
		g.must(n.raft.Load().Snapshot().Error())
		g.stop("n1")
		// What a kill between a durable snapshot and its restore leaves: an old store.
		g.must(os.RemoveAll(filepath.Join(g.dir, "n1", storeDir)))
		n = g.start("n1", false, false)
		g.must(g.get(n, "k19"))
	})
	t.Run("a gap stops the node", func(t *testing.T) {
		t.Parallel()
		g := newGroup(t)
		g.limit = Limits{TrailingEntries: 1}
		n := g.start("n1", true, false)
		for i := range 20 {
			g.must(g.put(n, fmt.Sprint("k", i)))
		}
		g.must(n.raft.Load().Snapshot().Error())
		g.stop("n1")
		g.must(os.RemoveAll(filepath.Join(g.dir, "n1", snapshotsDir))) // the store has every entry, but raft doesn't ask it
		if _, err := Open(g.config("n1", false)); !errors.Is(err, ErrGap) {
			t.Fatalf("error %v", err)
		}
	})
}

func TestBadAccessIsRefusedAlone(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	good := &fsmpb.Access{
		Caller: agentID, Svid: fsmpb.SVIDKind_SVID_KIND_X509, Expires: time.Now().Add(time.Hour).UnixNano(),
		Op: &fsmpb.Access_Get{Get: &fsmpb.Get{Path: "k"}},
	}
	bad := proto.Clone(good).(*fsmpb.Access)
	bad.GetGet().Path = "a//b"
	size := n.Store().State().Size
	results, _, err := n.Do(t.Context(), []*fsmpb.Access{bad, good, bad})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []fsmpb.Outcome{
		fsmpb.Outcome_OUTCOME_INVALID, fsmpb.Outcome_OUTCOME_NOT_FOUND, fsmpb.Outcome_OUTCOME_INVALID,
	} {
		if results[i].GetOutcome() != want {
			t.Errorf("access %d: %v", i, results[i].GetOutcome())
		}
	}
	if got := n.Store().State().Size; got != size+1 {
		t.Errorf("%d rows for one decided access", got-size)
	}
	g.space = func() (free, total uint64) { return 4, 100 } // room for gets, but not for puts
	g.stop("n1")
	n = g.start("n1", false, false)
	g.leader()
	size = n.Store().State().Size
	full := putOf("full")
	asAgent(full)
	good.Salt = nil
	results, _, err = n.Do(t.Context(), []*fsmpb.Access{full, good})
	if err != nil || results[0].GetOutcome() != fsmpb.Outcome_OUTCOME_NO_SPACE || results[1].GetOutcome() != fsmpb.Outcome_OUTCOME_NOT_FOUND {
		t.Errorf("an access that the node refuses, and another: %v %v", results, err)
	}
	if got := n.Store().State().Size; got != size+1 {
		t.Errorf("%d rows for one decided access", got-size)
	}
	if _, err := n.HandlePropose(t.Context(), "n1", []byte("junk")); !errors.Is(err, refusal.InvalidProposal) {
		t.Errorf("a proposal that does not decode: %v", err)
	}
}

// TestFormerLeaderRefusesNothing: a call waited in the queue while its leader stepped down, as one does whose disk is full.
// The call must go to the next leader. A refusal such as DISK_LOW would be final for the client.
func TestFormerLeaderRefusesNothing(t *testing.T) {
	t.Parallel()
	g := three(t, Limits{})
	n := g.leader()
	g.must(g.put(n, "k"))
	for _, id := range g.others(n.cfg.ID) {
		g.stop(id)
	}
	g.until("the leader to step down", func() bool { return !n.Leads() })
	waiting := newCall(t.Context(), []*fsmpb.Access{{}}) // a leader would refuse it
	n.leader.queue.push("caller", waiting)
	if d := waiting.await(n.tasks); d.err == nil {
		t.Errorf("a node that does not lead answers %v", d.results)
	}
}

func TestNoQuorum(t *testing.T) {
	t.Parallel()
	g := three(t, Limits{})
	g.must(g.put(g.leader(), "k"))
	g.stop("n2")
	g.stop("n3")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	g.until("the leader to step down", func() bool { id, _ := g.node("n1").Leader(); return id == "" })
	_, _, err := g.node("n1").Do(ctx, []*fsmpb.Access{{
		Caller: agentID, Svid: fsmpb.SVIDKind_SVID_KIND_X509, Expires: time.Now().Add(time.Hour).UnixNano(),
		Op: &fsmpb.Access_Get{Get: &fsmpb.Get{Path: "k"}},
	}})
	if !errors.Is(err, refusal.NoLeader) {
		t.Fatalf("without a quorum: %v", err)
	}
}
