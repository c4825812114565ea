package node

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestLeaderHangsInASnapshot: a leader sends a snapshot, and then hangs or is cut off. Who waits for the rest takes part in
// the next election all the same.
func TestLeaderHangsInASnapshot(t *testing.T) {
	g := newGroup(t)
	n := g.start("n1", true, false)
	hangs := loopbackTransport(t)
	rest, _ := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		sent <- hangs.InstallSnapshot("n1", raft.ServerAddress(g.addrs["n1"]), &raft.InstallSnapshotRequest{
			RPCHeader:       raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n2"), Addr: []byte(hangs.LocalAddr())},
			SnapshotVersion: 1, Term: 99, LastLogIndex: 1000, LastLogTerm: 98, Size: 1 << 30,
			Configuration: raft.EncodeConfiguration(raft.Configuration{}),
		}, &raft.InstallSnapshotResponse{}, rest)
	}()
	g.until("n1 to follow", func() bool { id, _ := n.Leader(); return id == "n2" })
	g.until("n1 to lead again", n.Leads)
	_ = rest.Close()
	if err := <-sent; err == nil {
		t.Error("n1 took a part of a snapshot for a whole one")
	}
}

// TestFollowerIsLostInASnapshot: the machine of a follower takes no more of a snapshot. The leader gives up soon, so that the
// follower gets one when it is back.
func TestFollowerIsLostInASnapshot(t *testing.T) {
	t.Parallel()
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		return l
	}
	follower := listen()
	leader := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: newStreams(tcp{listen()}, "n1").session(), Timeout: rpcTimeout, Logger: raftLines(silent).HCLog(),
	})
	defer func() { _ = leader.Close() }()
	sent := make(chan error, 1)
	go func() {
		sent <- leader.InstallSnapshot("n2", dialTarget("n2", raft.ServerAddress(follower.Addr().String())), &raft.InstallSnapshotRequest{Size: 1 << 30},
			&raft.InstallSnapshotResponse{}, bytes.NewReader(make([]byte, 64<<20)))
	}()
	select {
	case err := <-sent:
		if err == nil {
			t.Error("nobody took the snapshot, and it was sent")
		}
	case <-time.After(patience):
		t.Error("the leader still sends")
	}
}
