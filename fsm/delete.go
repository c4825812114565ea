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
	x.save(r)
	x.expire(x.st.Time+x.st.Settings.GetUndeleteWindow(), &fsmpb.Expiry{
		Kind: fsmpb.Expiry_KIND_DELETED, Key: r.key, DeletedAt: r.head.GetDeletedAt(),
	})
	x.version = r.current()
	x.logChange(r, fsmpb.Change_KIND_DELETE, x.version)
	return x.written(r, x.version)
}

// recordToChange reads a record, or refuses if the caller may not change that scope or that record.
func (x *access) recordToChange(path, scope string, may func(Caller, Scope) bool) (*record, *fsmpb.Result) {
	s, err := parseFullScope(scope, x.st.TrustDomain)
	if err != nil || !may(x.caller, s) {
		return nil, denied()
	}
	r := x.record(s, path)
	if !x.mayChange(r) {
		return nil, because(denied(), fsmpb.Reason_REASON_PROVISIONED)
	}
	return r, nil
}

// undeletedRecord is recordToChange for a record that must exist, and must not be deleted.
func (x *access) undeletedRecord(path, scope string) (*record, *fsmpb.Result) {
	r, refused := x.recordToChange(path, scope, mayWrite)
	switch {
	case refused != nil:
		return nil, refused
	case !r.present():
		return nil, because(notFound(), fsmpb.Reason_REASON_NOT_IN_SCOPE)
	case r.head.GetDeletedAt() != 0:
		return nil, because(notFound(), fsmpb.Reason_REASON_DELETED)
	}
	return r, nil
}
