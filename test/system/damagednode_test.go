package system

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// These tests follow "A node is damaged" in docs/disaster-recovery.md.

func (r rotting) nodeFlags(id string) []string {
	return []string{"--data-dir", r.data(id), "--unseal", "file:" + r.wrapper(id), "--bind", memberAddress(r.t, r.c, id), "--admin-socket", r.admin(id)}
}

func (r rotting) lead(id string) {
	r.t.Helper()
	testcluster.Until(r.t, id+" to lead", func() bool { return r.cli.finish(r.cli.hexrd(onCall, "members", "transfer", id)).code == 0 })
}

// backUp takes a backup from one node, and returns its file and what `backup verify` says.
func (r rotting) backUp(id string) (file, verified string) {
	r.t.Helper()
	file = filepath.Join(r.t.TempDir(), "backup")
	r.cli.says(onCall, 0, "made by "+id, "backup", "create", "--addr", memberAddress(r.t, r.c, id), "--to", file)
	return file, r.cli.run(onCall, 0, "backup", "verify", file, "--shares", r.shares).stdout
}

// restore is restoreClosed, and then opens the cluster.
func (r rotting) restore(id, file string) string {
	r.t.Helper()
	out := r.restoreClosed(id, file)
	testcluster.Open(r.t, r.op)
	return out
}

// restoreClosed makes a stopped node the only one, with an empty disk and a backup.
func (r rotting) restoreClosed(id, file string) string {
	r.t.Helper()
	loseDisk(r.t, r.c, id)
	out := r.cli.run("/hexr/node/"+id, 0, append([]string{"restore", file, "--shares", r.shares}, r.nodeFlags(id)...)...).stdout
	startNodes(r.t, r.c, id)
	r.shows("leader +" + id)
	return out
}

// stop stops those of the nodes that have not exited.
func (r rotting) stop(ids ...string) {
	for _, id := range ids {
		_, _ = r.c.Signal(r.t.Context(), id, "KILL")
	}
}

// launch starts a node that may never become ready.
func (r rotting) launch(id string) {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	said, ended := r.said(id), make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = r.c.StartNode(ctx, id)
	}()
	r.t.Cleanup(func() { cancel(); <-ended })
	r.logs(said, "\n")
}

// rejoin starts a node with an empty disk.
func (r rotting) rejoin(id string) {
	r.t.Helper()
	replaceToken(r.t, r.c, r.op, id)
	r.stop(id)
	loseDisk(r.t, r.c, id)
	r.launch(id)
}

func (r rotting) replaceInTurn(ids ...string) {
	r.t.Helper()
	for _, id := range ids {
		r.rejoin(id)
		r.shows(id + " .* voter +follower .* clean as of")
	}
	r.shows("voters +can lose 1 more of 3$")
	agree(r.t, r.c)
}

// TestDamagedLeaderIsFoundInTime: if the operator replaced n3 instead, an entry that needs n1's bad block would end the quorum.
func TestDamagedLeaderIsFoundInTime(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 3, scrubOften)
	r.damage("n1", testcluster.AmongValues)
	r.lead("n1")
	r.shows("WARNING +n1 is damaged")
	r.shows("n2 .* clean as of")
	r.cli.says(onCall, 0, "warning: n1 is damaged, and if it exits while n3 is missing", "token", "create", "n3", "--replace")
	if warning := r.cli.run(onCall, 0, "token", "create", "n1", "--replace").stderr; warning != "" {
		t.Errorf("replacing the damaged node warns: %s", warning)
	}
	if _, verified := r.backUp("n2"); strings.Contains(verified, "WARNING") {
		t.Error(verified)
	}
	r.lead("n2")
	r.replaceInTurn("n1")
	r.reads("first")
}

func TestRemovingAnotherVoterWarns(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 3, scrubOften)
	r.damage("n1", testcluster.InColdRows)
	r.shows("WARNING +n1 is damaged")
	r.shows("voters +can lose 1 more of 3$")
	r.cli.says(onCall, 0, "warning: n1 is damaged, and if it exits while n3", "members", "remove", "n3")
	r.cli.says(onCall, 0, "warning: n1 is damaged, and if it exits while n2", "leave", "--admin-socket", r.admin("n2"))
}

// TestTwoDamagedNodes: each change of the members flushes the stores, so n3's compactions meet its bad block while n2 rejoins. If n3
// exited then, the quorum would be lost, and the agents' calls would fail.
func TestTwoDamagedNodes(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	for name, where := range map[string]testcluster.Damage{"old tables": testcluster.AmongValues, "new tables": testcluster.AmongNewValues} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRotting(t, 3, scrubOften)
			for _, id := range []string{"n2", "n3"} {
				r.damage(id, where)
				r.shows(id + " .* damaged$")
			}
			agents := startLoad(t, r.c, 8)
			r.shows("n1 .* clean as of")
			r.lead("n2")
			r.backUp("n1")
			r.lead("n1")
			for _, id := range []string{"n2", "n3"} {
				if !r.running("n2") || !r.running("n3") {
					t.Fatalf("a node exited before the turn of %s", id)
				}
				r.rejoin(id)
				r.shows(id + " .* voter +follower .* clean as of")
			}
			r.shows("voters +can lose 1 more of 3$")
			if agents.stop() == 0 {
				t.Error("no put was acknowledged")
			}
			agree(t, r.c)
		})
	}
}

// TestReadMeetsABadBlock: the list fails only on n1, and tells that node of its damage. A new secret is an entry that needs the row.
func TestReadMeetsABadBlock(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 3, scrubNever)
	table := r.damage("n1", testcluster.InDirectory)
	n1, n2, said := memberAddress(t, r.c, "n1"), memberAddress(t, r.c, "n2"), r.said("n1")
	testcluster.Until(t, "a list to begin at n1", func() bool { // a client begins at a random address
		r.cli.says("acme/bot", 0, "k", "list", "--addr", n1+","+n2)
		return strings.Contains(said(), "this node has a damaged file")
	})
	r.shows("WARNING +n1 is damaged \\(" + table + "\\)")
	if got, err := r.c.Client("acme/bot", n1).Get(t.Context(), "k"); err != nil || got.Text() != "first" || !r.running("n1") {
		t.Fatalf("n1 no longer serves: %v", err)
	}

	_, err := r.bot.Put(t.Context(), "another", []byte("v"), client.PutOptions{})
	r.must(err)
	testcluster.Until(t, "n1 to exit", func() bool { return !r.running("n1") })
	r.logs(said, "move the data directory away")
	r.reads("first")
}

// TestDestroyOnADamagedNode: the erasure cannot compact the value's table, but must still replace the snapshot.
func TestDestroyOnADamagedNode(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 1, scrubNever)
	r.damage("n1", testcluster.AmongValues)
	said, before := r.said("n1"), r.newest("snapshots/*[0-9]")
	r.cli.run("acme/bot", 0, "destroy", "k", "--version", "1")
	r.logs(said, "may keep destroyed values")
	testcluster.Until(t, "a snapshot", func() bool { return r.newest("snapshots/*[0-9]") != before })
	r.shows("WARNING +n1 is damaged .* may keep destroyed values")
	r.put("second")
}

// TestBackupNamesItsNode: a leader makes no backup, so the client turns to another node.
func TestBackupNamesItsNode(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 2, scrubNever)
	r.lead("n1")
	r.cli.says(onCall, 0, "made by n2", "backup", "create", "--addr", memberAddress(t, r.c, "n1"), "--to", t.TempDir()+"/")
}

// TestAllNodesDamaged: the scrub names all three while they still serve. Only n1 can read all live rows, so its backup is restored.
func TestAllNodesDamaged(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	r := startRotting(t, 3, scrubOften)
	for id, where := range map[string]testcluster.Damage{"n1": testcluster.AmongExpiredRequests, "n2": testcluster.AmongValues, "n3": testcluster.InColdRows} {
		r.damage(id, where)
		r.shows("WARNING +" + id + " is damaged")
	}
	r.lead("n3")
	r.reads("first")
	for range 2 { // the second attempt is refused without a checkpoint
		r.cli.says(onCall, exitFailed, "n2 is too damaged to make a backup", "backup", "create", "--addr", memberAddress(t, r.c, "n2"), "--to", t.TempDir()+"/")
	}
	file, _ := r.backUp("n1")
	r.stop("n1", "n2", "n3")
	r.restore("n1", file)
	r.shows("n1 .* clean as of")
	r.replaceInTurn("n2", "n3")
	r.reads("first")
}

// TestBackupWithABadBlock: a lone node has no other way out than its own backup.
func TestBackupWithABadBlock(t *testing.T) {
	t.Parallel()
	r := startRotting(t, 1, scrubNever)
	table := r.damage("n1", testcluster.AmongExpiredRequests)
	file, verified := r.backUp("n1")
	r.cli.says(onCall, 0, "n1 is damaged ("+table+")", "status")
	r.stop("n1")
	for _, out := range []string{verified, r.restore("n1", file)} {
		if !strings.Contains(out, "had bad blocks in "+table) {
			t.Errorf("no word of the damage: %s", out)
		}
	}
	for range 5 { // each flushes the store, and four flushes start a compaction
		if _, verified := r.backUp("n1"); strings.Contains(verified, "WARNING") {
			t.Fatalf("the restored node has the bad block: %s", verified)
		}
	}
	r.reads("first")
}

// leaderWith starts a cluster whose leader n1 has a bad block in its store and its snapshot.
func leaderWith(t *testing.T, where testcluster.Damage) rotting {
	r := startRotting(t, 3, scrubNever, oftenSnapshots...)
	testcluster.Until(t, "n1 to lead with its damage", func() bool { // if it returns late, a snapshot replaces its store
		table := filepath.Join(r.data("n1"), "store", "db", r.damage("n1", where))
		r.lead("n1")
		content, _ := os.ReadFile(table)
		return bytes.Contains(content, []byte("filler"))
	})
	r.snapshot()
	return r
}

func TestSnapshotWithABadBlock(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := leaderWith(t, testcluster.InColdFilter)
	follower := r.said("n3")
	r.rejoin("n3")
	r.logs(follower, "copied its live rows into new tables")
	r.shows("n3 .* voter +follower")
	r.shows("WARNING +n1 is damaged")
	if _, verified := r.backUp("n3"); strings.Contains(verified, "WARNING") {
		t.Errorf("the bad block has spread: %s", verified)
	}
}

// TestSnapshotWithUnreadableRows: the leader hands over by itself, and the new node gets its successor's snapshot.
func TestSnapshotWithUnreadableRows(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := leaderWith(t, testcluster.InColdRows)
	leader := r.said("n1")
	r.rejoin("n3")
	r.logs(leader, "too damaged to send one")
	r.shows("leader +n2")
	r.shows("voters +can lose 1 more of 3$")
	if strings.Contains(leader(), "taking a new one") {
		t.Error("the leader took a replacement snapshot")
	}
	r.reads("busy")
}

// TestLeaderWithoutAUsableSnapshot: other damage than a bad block also makes it hand over.
func TestLeaderWithoutAUsableSnapshot(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	for name, damage := range map[string]func(r rotting){
		"a truncated table": func(r rotting) {
			tables, _ := filepath.Glob(filepath.Join(r.data("n1"), "store", "db", "*.sst"))
			for _, table := range tables {
				if content, _ := os.ReadFile(table); bytes.Contains(content, []byte("filler")) {
					r.must(os.Truncate(table, 1000))
				}
			}
		},
		"both manifests": func(r rotting) {
			testdisk.FlipBit(r.t, r.newest("store/db/MANIFEST-*"), -20)
			testdisk.FlipBit(r.t, r.newest("snapshots/*[0-9]/checkpoint/MANIFEST-*"), -20)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := leaderWith(t, testcluster.InColdFilter)
			leader := r.said("n1")
			damage(r)
			r.rejoin("n3")
			r.logs(leader, "too damaged to send one")
			r.shows("voters +can lose 1 more of 3$")
			r.reads("busy")
		})
	}
}

// TestSnapshotWithADamagedManifest: the follower would install an earlier state, and serve it once it leads.
func TestSnapshotWithADamagedManifest(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := startRotting(t, 3, scrubNever, oftenSnapshots...)
	r.lead("n1")
	signalNodes(t, r.c, "TERM", "n3")
	r.snapshot()
	r.snapshot()
	leader := r.said("n1")
	testdisk.FlipBit(t, r.newest("snapshots/*[0-9]/checkpoint/MANIFEST-*"), -20)
	startNodes(t, r.c, "n3")
	r.lead("n3")
	r.reads("busy")
	agree(t, r.c)
	r.logs(leader, "snapshot failed verification")
}
