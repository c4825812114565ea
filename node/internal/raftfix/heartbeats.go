package raftfix

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

var errNotRunning = errors.New("raft is not running, or its main loop hangs")

// heartbeats answers a leader's heartbeats while raft's main loop waits for the disk. Otherwise a leader would lose its lease at every
// slow write of the followers that it needs.
//
// It changes none of raft's state, unlike raft's own fast path (hashicorp/raft#695). The main loop acts on the heartbeat afterwards.
type heartbeats struct {
	// term returns raft's current term, or false unless raft is running.
	term func() (uint64, bool)

	answered chan raft.RPC             // holds a heartbeat for the main loop
	queued   atomic.Pointer[time.Time] // when it got the last one
	rpcs     chan raft.RPC             // what the main loop receives
}

func newHeartbeats(term func() (uint64, bool)) *heartbeats {
	h := &heartbeats{term: term, answered: make(chan raft.RPC, 1), rpcs: make(chan raft.RPC)}
	h.queued.Store(new(time.Now()))
	return h
}

// answer confirms a leader unless this node is in a later term. That is safe, because raft raises its term before it votes.
func (h *heartbeats) answer(rpc raft.RPC) {
	request := rpc.Command.(*raft.AppendEntriesRequest)
	term, running := h.term()
	switch {
	case running && request.Term < term:
		rpc.Respond(&raft.AppendEntriesResponse{Term: term}, nil)
	case running && h.queue(request):
		rpc.Respond(&raft.AppendEntriesResponse{Term: request.Term, Success: true}, nil)
	default:
		rpc.Respond(nil, errNotRunning)
	}
}

// queue leaves a heartbeat for the main loop, unless one is waiting. It returns false once that one has waited for RPCTimeout.
func (h *heartbeats) queue(request *raft.AppendEntriesRequest) bool {
	select {
	case h.answered <- raft.RPC{Command: request, RespChan: make(chan raft.RPCResponse, 1)}:
		h.queued.Store(new(time.Now()))
		return true
	default:
		return time.Since(*h.queued.Load()) < RPCTimeout
	}
}

// forward passes heartbeats and all other RPCs to the main loop, until the transport closes.
func (h *heartbeats) forward(others <-chan raft.RPC, closed <-chan struct{}) {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-h.answered:
		case rpc = <-others:
		case <-closed:
			return
		}
		select {
		case h.rpcs <- rpc:
		case <-closed:
			return
		}
	}
}

// runningTerm implements heartbeats.term.
func runningTerm(r *raft.Raft) (uint64, bool) {
	if r == nil || r.State() == raft.Shutdown {
		return 0, false
	}
	return r.CurrentTerm(), true
}
