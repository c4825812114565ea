package raftfix

import (
	"bytes"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestFollowerIsLostInASnapshot: the machine of a follower takes no more of a snapshot. The leader gives up soon, so that the
// follower gets one when it is back.
func TestFollowerIsLostInASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: NewStreams(unread{}, "n1").session(), Timeout: RPCTimeout, Logger: raftLines(silent).HCLog(),
		})
		defer func() { _ = leader.Close() }()
		began := time.Now()
		err := leader.InstallSnapshot("n2", dialTarget("n2", "n2:7443"), &raft.InstallSnapshotRequest{Size: 1 << 30},
			&raft.InstallSnapshotResponse{}, bytes.NewReader(make([]byte, 1<<20)))
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took > patience {
			t.Errorf("nobody reads the snapshot: %v, after %s", err, took)
		}
	})
}

// unread dials connections that nobody reads from.
type unread struct{ StreamLayer }

func (unread) Accept() (net.Conn, error) { return nil, net.ErrClosed }

func (unread) Dial(string, string, time.Duration) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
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
