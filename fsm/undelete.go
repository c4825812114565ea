package fsm

import (
	"cmp"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// undelete makes a deleted record live again, within the window.
func (x *access) undelete(op *fsmpb.Undelete) *fsmpb.Result {
	r, refused := x.recordToChange(op.GetPath(), op.GetScope(), mayWrite)
	if refused != nil {
		return refused
	}
	switch {
	case r.head == nil:
		return because(notFound(), fsmpb.Reason_REASON_NOT_IN_SCOPE)
	case !r.present():
		return gone()
	case r.deletedAt() == 0:
		return because(conflict(), fsmpb.Reason_REASON_NOT_DELETED)
	case r.head.GetDeletedAt() == 0:
		return because(conflict(), fsmpb.Reason_REASON_ONLY_VERSION_DELETED)
	case x.st.Time > cmp.Or(r.head.GetPurgeAt(), r.head.GetDeletedAt()+x.st.Settings.GetUndeleteWindow()):
		return gone()
	}
	r.head.DeletedAt = 0
	x.scheduleRotation(r)
	x.save(r)
	x.version = r.current()
	x.logChange(r, fsmpb.Change_KIND_UNDELETE, x.version)
	return x.written(r, x.version)
}
