package raftfix

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func inTerm3() (uint64, bool) { return 3, true }

func heartbeatOf(term uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n1"), Addr: []byte("x")}, Term: term}
}

// TestHeartbeatsGoThroughTheMainLoop is hashicorp/raft#695: raft must not be able to install its fast path. The leader gets its answer
// while the main loop is busy, and only a leader that is not outdated is confirmed.
func TestHeartbeatsGoThroughTheMainLoop(t *testing.T) {
	leader, follower := loopbackTransport(t), transport{NetworkTransport: loopbackTransport(t), heartbeats: newHeartbeats(inTerm3)}
	go follower.heartbeats.forward(follower.NetworkTransport.Consumer(), t.Context().Done())
	follower.SetHeartbeatHandler(func(rpc raft.RPC) { rpc.Respond(nil, errors.New("a heartbeat took raft's fast path")) })
	for _, term := range []uint64{2, 3, 3, 3, 4} {
		var resp raft.AppendEntriesResponse
		if err := leader.AppendEntries("n2", follower.LocalAddr(), heartbeatOf(term), &resp); err != nil {
			t.Fatal(err)
		}
		if resp.Success != (term >= 3) || resp.Term != max(term, 3) {
			t.Errorf("a leader of term %d gets %+v", term, resp)
		}
	}
	select {
	case rpc := <-follower.Consumer():
		if term := rpc.Command.(*raft.AppendEntriesRequest).Term; term != 3 {
			t.Errorf("the main loop got a heartbeat of term %d", term)
		}
		rpc.Respond(&raft.AppendEntriesResponse{}, nil)
	case <-time.After(patience):
		t.Fatal("no heartbeat came through the main loop")
	}
}

func TestHungMainLoopFailsHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHeartbeats(inTerm3)
		expect := func(want error) {
			t.Helper()
			answer := make(chan raft.RPCResponse, 1)
			h.answer(raft.RPC{Command: heartbeatOf(3), RespChan: answer})
			if err := (<-answer).Error; !errors.Is(err, want) {
				t.Fatalf("got %v, want %v", err, want)
			}
		}
		expect(nil)
		time.Sleep(9 * time.Second)
		expect(nil)
		time.Sleep(time.Second)
		expect(errNotRunning)
		<-h.answered
		expect(nil)
	})
}
