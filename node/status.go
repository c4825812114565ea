package node

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/node/raftlog"
)

// Status is where the replica stands. It needs no quorum.
type Status struct {
	Role, LeaderID              string
	Term, FirstIndex, LastIndex uint64
	Writes                      raftlog.WriteTimes
	Backlog                     bool // in the last minute, it shed calls, dropped one whose caller had left, or kept one queued for 5 s
}

// Status of this node.
func (n *Node) Status() Status {
	r := n.raft.Load()
	if r == nil {
		return Status{Role: "starting"}
	}
	s := Status{Role: "shutdown", Writes: n.raftLog.WriteTimes(), Backlog: n.backlog.warns(time.Now())}
	s.LeaderID, _ = n.Leader()
	s.Term, s.LastIndex = r.CurrentTerm(), r.LastIndex()
	s.FirstIndex, _ = n.raftLog.FirstIndex() // fails only once the log is closed
	switch r.State() {
	case raft.Leader:
		s.Role = "leader"
	case raft.Follower:
		s.Role = "follower"
	case raft.Candidate:
		s.Role = "candidate"
	}
	return s
}

// Counts of what the replica did since it was opened.
type Counts struct {
	LogSyncs  uint64        // of the raft log's disk
	Snapshots uint64        // made here, or received
	Snapshot  time.Duration // how long the last one took
}

// Counts of this node.
func (n *Node) Counts() Counts {
	return Counts{LogSyncs: n.raftLog.Writes(), Snapshots: n.snapshots.made.Load(), Snapshot: time.Duration(n.snapshots.took.Load())}
}
