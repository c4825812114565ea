package raftfix

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestVotesReachNewProcess: a vote that is asked for over a connection to a process that
// has ended reaches the one that listens there now.
func TestVotesReachNewProcess(t *testing.T) {
	asking := transport{NetworkTransport: loopbackTransport(t)}
	first := loopbackTransport(t)
	addr := first.LocalAddr()
	request := func() error {
		return asking.RequestVote("n2", addr, &raft.RequestVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3}}, &raft.RequestVoteResponse{})
	}
	ask := func(to *raft.NetworkTransport) error {
		sent := make(chan error, 1)
		go func() { sent <- request() }()
		select {
		case rpc := <-to.Consumer():
			rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil)
			return <-sent
		case err := <-sent:
			return err
		}
	}
	if err := ask(first); err != nil {
		t.Fatal(err)
	}
	first.CloseStreams()
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second := transportAt(t, string(addr))
	if err := ask(second); err != nil {
		t.Error(err)
	}
	second.CloseStreams()
	if err := second.Close(); err != nil {
		t.Fatal(err)
	}
	// Nobody may answer for second now: a closed transport of raft can still hand over one request.
	began := time.Now()
	if err := request(); err == nil || time.Since(began) > patience {
		t.Errorf("nobody listens: %v", err)
	}
}

// dialledIDs notes which nodes are dialled.
type dialledIDs struct {
	tcp
	ids []string
}

func (d *dialledIDs) Accept() (net.Conn, error) { return nil, net.ErrClosed }

func (d *dialledIDs) Dial(id, addr string, timeout time.Duration) (net.Conn, error) {
	d.ids = append(d.ids, id)
	return d.tcp.Dial(id, addr, timeout)
}

// TestConnectionsAreKeptByNode: one member takes over another one's address. A call to it must not use a connection
// to the other one, whose answers would count for both.
func TestConnectionsAreKeptByNode(t *testing.T) {
	dials, to := &dialledIDs{}, loopbackTransport(t)
	asking := transport{NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: NewStreams(dials, "n1").session(), MaxPool: maxPool, Timeout: patience, Logger: raftLines(silent).HCLog(),
	})}
	defer func() { _ = asking.Close() }()
	for _, id := range []raft.ServerID{"n2", "n2", "n3"} {
		go func() {
			rpc := <-to.Consumer()
			rpc.Respond(&raft.AppendEntriesResponse{}, nil)
		}()
		if err := asking.AppendEntries(id, to.LocalAddr(), &raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{}); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(dials.ids, []string{"n2", "n3"}) {
		t.Errorf("it dialled %v", dials.ids)
	}
}

// TestPlaceholderIsNotSent: a follower would store it in place of the real entry.
func TestPlaceholderIsNotSent(t *testing.T) {
	args := &raft.AppendEntriesRequest{PrevLogEntry: 6, Entries: []*raft.Log{{Index: 7, Type: placeholder}, {Index: 8}}}
	if err := (transport{}).AppendEntries("n2", "n2:7443", args, &raft.AppendEntriesResponse{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Fatal(err)
	}
}
