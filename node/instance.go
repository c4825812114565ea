package node

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// instance is one run of raft. Raft is shut down and started again after some snapshots.
type instance struct {
	*raft.Raft
	transport     raft.Transport
	lastCandidate atomic.Pointer[raft.RequestVoteRequest] // who asked for this node's vote last
	lastLeader    atomic.Pointer[raft.LeaderObservation]

	shutdownOnce sync.Once
	ended        raft.Future
}

// filter keeps what the election of a new leader needs to know. It passes on that the leader has changed.
func (i *instance) filter(o *raft.Observation) bool {
	switch seen := o.Data.(type) {
	case raft.RequestVoteRequest:
		i.lastCandidate.Store(&seen)
	case raft.LeaderObservation:
		if seen.LeaderID != "" {
			i.lastLeader.Store(&seen)
		}
		return true
	}
	return false
}

// startElection makes a node, which may be this one, a candidate at once. It sends the message by which
// raft's leaders hand over.
func (i *instance) startElection(id, addr string) error {
	server, address := raft.ServerID(id), raft.ServerAddress(addr)
	now := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(server), Addr: i.transport.EncodePeer(server, address),
	}}
	return i.transport.TimeoutNow(server, address, now, &raft.TimeoutNowResponse{})
}

// Shutdown starts to stop raft, and returns a future that waits for it. Raft returns a waiting future only to the first caller of its
// Shutdown, so all callers share that one.
func (i *instance) Shutdown() raft.Future {
	i.shutdownOnce.Do(func() { i.ended = i.Raft.Shutdown() })
	return i.ended
}

// wait waits for a raft future until ctx ends. A future may never complete: raft's disk may hang, and on shutdown raft abandons the
// requests in its queues.
func wait(ctx context.Context, f raft.Future) error {
	answered := make(chan error, 1)
	go func() { answered <- f.Error() }()
	select {
	case err := <-answered:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
