package clusterpb

// RaftIsDown reports whether a node that answered is still no part of a quorum. A node answers long before its raft starts, for
// example while it waits for its rollback check.
func (x *StatusResponse) RaftIsDown() bool {
	return x.GetRole() == "starting" || x.GetRole() == "shutdown"
}
