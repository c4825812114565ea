package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestOldSnapshotsGo: an older snapshot that is damaged hides no newer one, and is removed in its turn. A directory that somebody
// else made stays, and takes no snapshot's place.
func TestOldSnapshotsGo(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	g.leader()
	snapshot := func() {
		g.must(g.put(n, "k"))
		g.must(n.raft.Load().Snapshot().Error())
	}
	snapshot()
	snapshot()
	metas, err := n.snapshots.List()
	g.must(err)
	g.must(os.WriteFile(filepath.Join(n.snapshots.dir, metas[len(metas)-1].ID, metaFile), []byte("damaged"), 0o600))
	if left, err := n.snapshots.List(); err != nil || left[0].ID != metas[0].ID {
		t.Fatalf("raft finds no snapshot to send: %v", err)
	}
	foreign := filepath.Join(n.snapshots.dir, "saved")
	g.must(os.Mkdir(foreign, 0o700))
	snapshot()
	if left, err := n.snapshots.List(); err != nil || len(left) != snapshotsKept || left[1].ID != metas[0].ID {
		t.Errorf("%d snapshots are left: %v", len(left), err)
	}
	g.must(os.Remove(foreign))
	if dirs, err := os.ReadDir(n.snapshots.dir); err != nil || len(dirs) != snapshotsKept {
		t.Errorf("%d are on the disk: %v", len(dirs), err)
	}
}

// TestSnapshotWithoutItsLog: the only voter has nobody to ask whether its disk is whole. It must not go on without the writes after
// its snapshot, not even at a second start.
func TestSnapshotWithoutItsLog(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	g.leader()
	g.must(n.raft.Load().Snapshot().Error())
	g.must(g.put(n, "k"))
	g.stop("n1")
	c := g.config("n1", false)
	g.must(os.RemoveAll(filepath.Join(c.Dir, raftDir)))
	for range 2 {
		if n, err := Open(c); !errors.Is(err, ErrEmpty) {
			t.Errorf("it opens: %v", err)
			g.must(n.Close())
		}
	}
}

// TestStoreWithoutItsLog: a node that joined may have an empty log, but not once its store has applied entries.
func TestStoreWithoutItsLog(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	g.leader()
	g.must(n.raft.Load().Snapshot().Error()) // writes the store to the disk
	g.stop("n1")
	c := g.config("n1", true)
	g.must(os.RemoveAll(filepath.Join(c.Dir, raftDir)))
	g.must(os.RemoveAll(filepath.Join(c.Dir, snapshotsDir)))
	if n, err := Open(c); !errors.Is(err, ErrEmpty) {
		t.Errorf("it opens: %v", err)
		g.must(n.Close())
	}
}
