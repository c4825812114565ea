package fsm

import (
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// delete hides a record; within the window it can be undeleted, then a sweep
// destroys it.
func (x *access) delete(op *fsmpb.Delete) *fsmpb.Result {
	r, refused := x.undeletedRecord(op.GetPath(), op.GetScope())
	if refused != nil {
		return refused
	}
	r.head.DeletedAt = x.st.Time
	x.unscheduleRotation(r)
	x.schedulePurge(r)
	x.save(r)
	x.version = r.current()
	x.logChange(r, fsmpb.Change_KIND_DELETE, x.version)
	return x.written(r, x.version)
}

// schedulePurge queues a deleted record for the sweep, at the end of its undelete window. From level 1 on the record keeps that
// time, so a change of the setting applies only to later deletions.
func (x *access) schedulePurge(r *record) {
	at := r.head.GetDeletedAt() + x.st.Settings.GetUndeleteWindow()
	if x.st.Level >= 1 {
		r.head.PurgeAt = at
	}
	x.expire(at, &fsmpb.Expiry{Kind: fsmpb.Expiry_KIND_DELETED, Key: r.key, DeletedAt: r.head.GetDeletedAt()})
}
