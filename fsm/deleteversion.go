package fsm

import (
	"cmp"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Vault's API deletes single versions. Such a version stays stored like any other until it is pruned or destroyed, but nothing
// releases or copies its value. Neither operation changes which version is current, so no value moves under another binding.

// deleteVersion also marks a version of a deleted record, so that it stays deleted if the record comes back.
func (x *access) deleteVersion(op *fsmpb.OneVersion) *fsmpb.Result {
	r, v, refused := x.versionToMark(op)
	switch {
	case refused != nil:
		return refused
	case v == nil:
		return notFound()
	case v.GetDeletedAt() == 0:
		x.markVersion(r, v, x.st.Time, fsmpb.Change_KIND_DELETE)
	}
	return x.written(r, x.version)
}

// undeleteVersion answers GONE if the version was destroyed with its whole record, because a deletion may have caused that. It answers
// CONFLICT if the record must be undeleted first.
func (x *access) undeleteVersion(op *fsmpb.OneVersion) *fsmpb.Result {
	r, v, refused := x.versionToMark(op)
	switch {
	case refused != nil:
		return refused
	case r.head != nil && (!r.present() || x.version <= r.head.GetEmptied()):
		return gone()
	case v == nil:
		return notFound()
	case r.head.GetDeletedAt() != 0:
		return conflict()
	case v.GetDeletedAt() != 0:
		x.markVersion(r, v, 0, fsmpb.Change_KIND_UNDELETE)
	}
	return x.written(r, x.version)
}

// versionToMark returns no version if it has no value, or is pending: Vault's API does not show those of a rotation in progress.
func (x *access) versionToMark(op *fsmpb.OneVersion) (*record, *fsmpb.VersionMeta, *fsmpb.Result) {
	x.version, x.detail = op.GetVersion(), audit.DetailOneVersion
	r, refused := x.recordToChange(op.GetPath(), op.GetScope(), mayWrite)
	if refused != nil {
		return nil, nil, refused
	}
	x.version = cmp.Or(x.version, r.current())
	v := r.version(x.version)
	if v.GetDestroyed() || v.GetPending() || x.ended(v) {
		v = nil
	}
	return r, v, nil
}

func (x *access) markVersion(r *record, v *fsmpb.VersionMeta, deletedAt int64, change fsmpb.Change_Kind) {
	v.DeletedAt = deletedAt
	if v.GetVersion() == r.current() {
		x.scheduleRotation(r)
	}
	x.save(r)
	x.logChange(r, change, v.GetVersion())
}

// deletedAt returns when the record or its current version was deleted, or 0 if there is nothing to undelete.
func (r *record) deletedAt() int64 {
	if v := r.version(0); !v.GetDestroyed() {
		return cmp.Or(r.head.GetDeletedAt(), v.GetDeletedAt())
	}
	return r.head.GetDeletedAt()
}

// recordToRotate is undeletedRecord for a change that builds on the current version, which must not be deleted either.
func (x *access) recordToRotate(path, scope string) (*record, *fsmpb.Result) {
	r, refused := x.undeletedRecord(path, scope)
	if refused == nil && r.deletedAt() != 0 {
		return nil, versionDeleted()
	}
	return r, refused
}

func versionDeleted() *fsmpb.Result { return because(notFound(), fsmpb.Reason_REASON_VERSION_DELETED) }
