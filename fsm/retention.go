package fsm

import (
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Nobody removes audit rows alone: an auditor archives them, an operator sets for how long nodes keep what is
// archived, and that is a week at least.

// Removable returns how many audit rows, oldest first, the nodes may remove once they are old enough. The rows must be archived. With
// witnesses, the last witnessed checkpoint must cover them too: the next consistency proof starts there, and needs the rows around it.
func (st *State) Removable() uint64 {
	if st.Settings.GetAuditWitnesses() == "" {
		return st.ArchivedRows
	}
	return min(st.ArchivedRows, st.Witnessed.GetSize())
}

// auditArchived records how many rows are archived. If there are several archives, the one with the most rows counts.
func (x *access) auditArchived(op *fsmpb.AuditArchived) *fsmpb.Result {
	x.version = op.GetRows()
	if op.GetRows() > x.st.Size {
		return invalid()
	}
	if op.GetRows() > x.st.ArchivedRows {
		x.st.ArchivedRows, x.st.ArchivedAt = op.GetRows(), x.st.Time
	}
	return granted()
}

// auditRemove lets all nodes remove the rows before one. The leader has looked how old they are.
func (x *access) auditRemove(op *fsmpb.AuditRemove) *fsmpb.Result {
	x.version = op.GetRows()
	keep := x.st.Settings.GetAuditKeep()
	switch {
	case keep == 0, op.GetNewest() > x.st.Time-keep, op.GetRows() > x.st.Removable(),
		op.GetRows() <= x.st.RemovedRows, op.GetRows()%audit.RemovalUnit != 0:
		return invalid()
	}
	x.st.RemovedRows = op.GetRows()
	return granted()
}
