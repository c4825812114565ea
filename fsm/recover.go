package fsm

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// RecoveryEntry is the log entry with which a node goes on alone after a lost quorum. It follows
// all that the node has in its log. time is the node's clock, unix nanoseconds.
func RecoveryEntry(keys *seal.Keyring, time int64, a *fsmpb.Access) ([]byte, error) {
	if err := validateRecover(a, ""); err != nil {
		return nil, err
	}
	return loneEntry(keys, time, a)
}

func validateRecover(a *fsmpb.Access, _ string) error {
	op := a.GetRecover()
	if op.GetEpoch().GetNumber() == 0 || len(op.GetEpoch().GetId()) != idSize || !validText(op.GetReason(), maxText) {
		return refuse("epoch or reason")
	}
	if m := op.GetMember(); m != nil && !validMember(m.GetId(), m.GetAddress(), m.GetAuditKey()) {
		return refuse("restored member")
	}
	return nil
}

// recover begins an epoch: all members but the calling node are gone. Where that was restored from a
// backup, its disk is a new one, and it may have been no member before.
func (x *access) recover(op *fsmpb.Recover) *fsmpb.Result {
	if op.GetEpoch().GetNumber() != x.st.Epoch.GetNumber()+1 {
		return conflict()
	}
	x.st.Epoch = &fsmpb.Epoch{Number: op.GetEpoch().GetNumber(), Id: op.GetEpoch().GetId(), SharedRows: op.GetEpoch().GetSharedRows(), Before: x.st.Epoch}
	var lost []string
	for _, m := range x.st.Members.GetMembers() {
		if m.GetRemoved() || m.GetId() == x.caller.Name {
			continue
		}
		lost = append(lost, m.GetId())
		m = proto.Clone(m).(*fsmpb.Member)
		m.Removed, m.RemovedRow, m.Lost = true, x.st.Size, true
		x.st.setMember(m)
		x.forgetHolder(m.GetId())
		x.st.dropMark(m.GetId())
	}
	if restored := op.GetMember(); restored != nil {
		if m := x.st.Member(x.caller.Name); m != nil {
			x.replace(m)
		}
		x.st.LastBackup = op.GetBackupTime() // a backup only holds the record of the one before it
		x.st.setMember(&fsmpb.Member{
			Id: x.caller.Name, Address: restored.GetAddress(), AuditKey: restored.GetAuditKey(), JoinedRow: x.st.Size,
		})
	}
	x.detail = op.GetReason() + "; lost: " + strings.Join(lost, ", ")
	if op.GetClosed() {
		x.st.Closed, x.st.Level = true, max(x.st.Level, ClosedLevel)
		x.detail += fmt.Sprintf("; closed, feature_level=%d", x.st.Level)
	}
	return granted()
}
