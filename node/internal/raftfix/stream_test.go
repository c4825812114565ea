package raftfix

import (
	"bytes"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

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
		Stream: NewStreams(tcp{listen()}, "n1").session(), Timeout: RPCTimeout, Logger: raftLines(silent).HCLog(),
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

// neverDialled fails the test when it is dialled.
type neverDialled struct {
	StreamLayer
	t *testing.T
}

func (d neverDialled) Accept() (net.Conn, error) { return nil, net.ErrClosed }

func (d neverDialled) Dial(string, string, time.Duration) (net.Conn, error) {
	d.t.Error("it dials after its end")
	return nil, net.ErrClosed
}

// TestNoDialAfterTheEnd: raft calls other nodes again before it looks whether it shall end. If each such call
// dialled, Close would wait for several that are slow to answer.
func TestNoDialAfterTheEnd(t *testing.T) {
	s := NewStreams(neverDialled{t: t}, "n1")
	s.Stop()
	if _, err := s.session().Dial(dialTarget("n2", "other:1"), time.Second); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
}
