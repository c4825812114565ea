package clusterpb

import (
	"time"

	"github.com/hexrdev/hexrd/internal/disktime"
)

// RaftIsDown reports whether a node that answered is still no part of a quorum. A node answers long before its raft starts, for
// example while it waits for its rollback check.
func (x *StatusResponse) RaftIsDown() bool {
	return x.GetRole() == "starting" || x.GetRole() == "shutdown"
}

// Leads reports whether the node takes itself for the leader.
func (x *StatusResponse) Leads() bool { return x.GetRole() == "leader" }

// Writes returns how long the node's disk takes to store entries, terms and votes.
func (x *StatusResponse) Writes() disktime.Times {
	return disktime.Times{Latest: time.Duration(x.GetLatestWrite()), Slow: time.Duration(x.GetSlowWrite()), Delay: time.Duration(x.GetWriteDelay())}
}
