package fsm

import (
	"fmt"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// MaxWitnessed bounds a checkpoint with all signatures, in bytes.
const MaxWitnessed = 64 << 10

// auditCheckpoint grants the audit's size and root, and the proof of a row. The class witness gets no proof, since that
// shows the row.
func (x *access) auditCheckpoint(op *fsmpb.AuditCheckpoint) *fsmpb.Result {
	if op.Prove != nil {
		x.detail = fmt.Sprint("row ", op.GetProve())
		if x.caller.Class == ClassWitness {
			return denied()
		}
	}
	return x.auditGrant("")
}

// auditWitnessed keeps a checkpoint that witnesses signed, in place of an older one. The node that was asked has verified
// the signatures: that needs the log's key and tree, and the rules have neither.
func (x *access) auditWitnessed(op *fsmpb.AuditWitnessed) *fsmpb.Result {
	x.version = op.GetSize()
	switch {
	case op.GetSize() > x.st.Size:
		return invalid()
	case op.GetSize() <= x.st.Witnessed.GetSize():
		return because(conflict(), fsmpb.Reason_REASON_OLD_CHECKPOINT)
	}
	x.st.Witnessed = &fsmpb.Witnessed{Checkpoint: op.GetCheckpoint(), Size: op.GetSize(), Time: x.st.Time}
	return granted()
}

func validateWitnessed(a *fsmpb.Access, _ string) error {
	n := len(a.GetAuditWitnessed().GetCheckpoint())
	return require(n > 0 && n <= MaxWitnessed, "size of the checkpoint")
}
