package fsm

import (
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// backupCreate only produces an audit row, which must exist before a node sends a backup.
func (x *access) backupCreate() *fsmpb.Result { return granted() }

// backupStored records the time of the newest backup. It keeps the maximum, because backups may finish out of order.
func (x *access) backupStored(op *fsmpb.BackupStored) *fsmpb.Result {
	x.detail = "of " + time.Unix(0, op.GetTime()).UTC().Format(time.RFC3339)
	if op.GetTime() > x.st.Time {
		return invalid()
	}
	x.st.LastBackup = max(x.st.LastBackup, op.GetTime())
	return granted()
}

func validateBackupStored(a *fsmpb.Access, _ string) error {
	return require(a.GetBackupStored().GetTime() > 0, "time of the backup")
}
