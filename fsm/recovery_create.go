package fsm

import (
	"bytes"
	"fmt"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// recoveryCreate stores the public half of a recovery key. Only a node may ask for that, after a request on its admin
// socket. With a recovery key of their own and a backup, operators could read every secret without a record.
func (x *access) recoveryCreate(op *fsmpb.RecoveryCreate) *fsmpb.Result {
	x.detail = fmt.Sprintf("%s: %d of %d shares open", seal.RecoveryKey(op.GetPublicKey()), op.GetThreshold(), op.GetShares())
	if had := x.st.Keys.GetRecoveryKey(); len(had) > 0 && !bytes.Equal(had, op.GetPublicKey()) && !op.GetReplace() {
		return because(conflict(), fsmpb.Reason_REASON_HAS_RECOVERY_KEY) // people keep its shares
	}
	x.st.Keys = &fsmpb.Keys{Keys: x.st.Keys.GetKeys(), RecoveryKey: op.GetPublicKey()}
	return granted()
}

func validateRecoveryKey(a *fsmpb.Access, _ string) error {
	op := a.GetRecoveryCreate()
	return require(len(op.GetPublicKey()) == seal.RecoveryKeySize && op.GetThreshold() > 0 && op.GetShares() >= op.GetThreshold(), "recovery key")
}
