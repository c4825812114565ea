package node

import (
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"
)

// leaderAndFollower returns a leader with a snapshot, and a follower whose log has gone beyond that snapshot.
func leaderAndFollower(g *group) (leader, follower *Node) {
	g.t.Helper()
	leader, follower = g.start("n1", true, false), g.start("n2", false, true)
	g.admit("n2")
	g.must(leader.runner.takeSnapshot(g.t.Context()))
	g.must(g.put(leader, "after"))
	g.agree()
	return leader, follower
}

// newestSnapshot is what raft gives the leader's transport to send.
func newestSnapshot(g *group, leader *Node) (*raft.InstallSnapshotRequest, io.ReadCloser) {
	g.t.Helper()
	metas, err := leader.snapshots.List()
	g.must(err)
	meta, data, err := leader.snapshots.Open(metas[0].ID)
	g.must(err)
	g.t.Cleanup(func() { _ = data.Close() })
	r := leader.raft.Load()
	return &raft.InstallSnapshotRequest{
		RPCHeader: raft.RPCHeader{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n1"), Addr: r.Transport.EncodePeer("n1", raft.ServerAddress(g.addrs["n1"])),
		},
		SnapshotVersion: meta.Version, Term: r.CurrentTerm(), LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
	}, data
}

// TestFollowerNeedsNoSnapshot: answers were lost, so the leader does not know that the follower has all of a snapshot. The follower
// would restart raft before it answers, and get that snapshot again and again.
func TestFollowerNeedsNoSnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	leader, follower := leaderAndFollower(g)
	req, data := newestSnapshot(g, leader)
	before := follower.snapshots.made.Load()
	var resp raft.InstallSnapshotResponse
	if err := leader.raft.Load().Transport.InstallSnapshot("n2", raft.ServerAddress(g.addrs["n2"]), req, &resp, data); err != nil || !resp.Success {
		t.Errorf("the leader will send it again: %v", err)
	}
	if follower.snapshots.made.Load() != before {
		t.Error("the snapshot was sent")
	}
}

// TestOldSnapshotTakesNothingBack: a follower gets a snapshot that is older than its own. Raft restarts from the newer one, so it
// would never apply the entries between the two again.
func TestOldSnapshotTakesNothingBack(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	leader, follower := leaderAndFollower(g)
	g.must(follower.runner.takeSnapshot(t.Context()))
	req, data := newestSnapshot(g, leader)
	before, network := follower.raft.Load(), g.plainTransport()
	_ = network.InstallSnapshot("n2", raft.ServerAddress(g.addrs["n2"]), req, &raft.InstallSnapshotResponse{}, data)
	g.until("raft to start again", func() bool { return follower.raft.Load() != before })
	g.must(g.put(leader, "later"))
	g.until("the follower to catch up", func() bool {
		g.must(follower.Err())
		return follower.Store().State().Index >= leader.Store().State().Index
	})
	g.agree()
}

// TestOldSnapshotLeavesTheLog: raft empties its log after a Restore that succeeds, and may do so before it notices its shutdown. The
// follower has acknowledged the entries behind the snapshot, so it must keep them.
func TestOldSnapshotLeavesTheLog(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	leader, follower := leaderAndFollower(g)
	_, data := newestSnapshot(g, leader)
	if err := follower.machine.Restore(data); !errors.Is(err, raft.ErrRaftShutdown) {
		t.Errorf("raft may go on and empty the log: %v", err)
	}
}
