package node

import (
	"strings"
	"time"

	"github.com/hexrdev/hexrd/internal/vitals"
)

// Report returns what this replica says about itself. Each part of the node writes its own fields, and none waits for the disk or
// the network.
func (n *Node) Report() *vitals.Report {
	r := &vitals.Report{
		Id:         n.cfg.ID,
		NodeTime:   n.cfg.Now().UnixNano(),
		Applied:    n.store.State().Index,
		CatchingUp: !n.catchUp.done.Load(),
		CutOff:     n.poller.cutOff.Load(),
	}
	n.describeRaft(r)
	n.describeFiles(r)
	n.raftLog.Describe(r)
	n.cfg.Vitals.Describe(r)
	return r
}

func (m *members) describeRaft(r *vitals.Report) {
	running := m.raft.Load()
	if running == nil {
		r.Role = "starting"
		return
	}
	r.Leader, _ = m.Leader()
	r.Term = running.CurrentTerm()
	r.LastIndex = running.LastIndex()
	r.Role = strings.ToLower(running.State().String())
}

// FirstIndex returns the first index of the raft log, or 0 once that is closed.
func (n *Node) FirstIndex() uint64 {
	first, _ := n.raftLog.FirstIndex()
	return first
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
