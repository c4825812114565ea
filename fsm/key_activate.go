package fsm

import (
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// keyActivate makes a pending key the one that seals or signs, once every member holds it.
func (x *access) keyActivate(op *fsmpb.KeyActivate) *fsmpb.Result {
	x.detail = keyName(op.GetKind(), op.GetKeyId())
	k := x.st.key(op.GetKind(), op.GetKeyId())
	switch {
	case (x.caller.Class == ClassOperator) != x.st.ActivatedByOperator(op.GetKind()):
		return because(denied(), fsmpb.Reason_REASON_KEY_NOT_READY)
	case k == nil:
		return because(notFound(), fsmpb.Reason_REASON_KEY_NOT_READY)
	case k.GetState() != fsmpb.Key_STATE_PENDING || len(x.st.MembersNotIn(k.GetHolders())) > 0:
		return because(conflict(), fsmpb.Reason_REASON_KEY_NOT_READY)
	}
	if op.GetKind() == fsmpb.Key_KIND_SIGNING {
		x.scheduleSigningKey(k, op.GetNow())
		return x.keySet(x.st.key(op.GetKind(), op.GetKeyId()))
	}
	if old := x.st.keyIn(op.GetKind(), fsmpb.Key_STATE_ACTIVE); old != nil {
		x.st.changeKey(old, func(k *fsmpb.Key) { k.State = fsmpb.Key_STATE_REPLACED })
		if op.GetKind() == fsmpb.Key_KIND_VALUE {
			x.st.settle(x.st.key(op.GetKind(), old.GetId()), VersionsUnder(old.GetId(), x.st.Uses) == 0)
		}
	}
	x.st.changeKey(k, func(k *fsmpb.Key) { k.State, k.ActivatedAt = fsmpb.Key_STATE_ACTIVE, x.st.Time })
	return granted()
}

func validateKeyActivate(a *fsmpb.Access, _ string) error {
	return validKey(a.GetKeyActivate().GetKind(), a.GetKeyActivate().GetKeyId())
}
