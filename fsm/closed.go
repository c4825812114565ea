package fsm

import "github.com/hexrdev/hexrd/fsm/fsmpb"

// A recovery or a restore loses the newest blocks, and brings destroyed secrets back. So its epoch begins closed to agents, and an
// operator opens it after redoing what was lost.

// ClosedLevel is the feature level from which a cluster can be closed. Closing a cluster raises it to that level.
const ClosedLevel = 4

// ClosedTo reports whether the caller has to wait until an operator opens the cluster.
func (st *State) ClosedTo(c Caller) bool { return st.Closed && c.Class == ClassAgent }

// open lets agents in. The audit shows it as a change of a setting.
func (x *access) open() *fsmpb.Result {
	if !x.st.Closed {
		x.detail = "the cluster was already open"
		return conflict()
	}
	x.st.Closed, x.detail = false, "opened the cluster"
	return granted()
}
