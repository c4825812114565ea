package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// rollback repeats the put of an earlier version. The caller need not know the value, so it must not get to choose where the value
// goes: a brokered version returns only under the binding that it had.
func (x *access) rollback(op *fsmpb.Rollback) *fsmpb.Result {
	x.detail = "rollback"
	r, refused := x.undeletedRecord(op.GetPath(), op.GetScope())
	if refused != nil {
		return refused
	}
	old := r.earlier(op.GetVersion())
	switch {
	case r.holdsGrant():
		return because(invalid(), fsmpb.Reason_REASON_ROLLBACK_OF_GRANT)
	case old == nil:
		return because(notFound(), fsmpb.Reason_REASON_NO_EARLIER_VERSION)
	case old.GetDestroyed() || x.ended(old):
		return gone()
	case old.GetDeletedAt() != 0:
		return versionDeleted()
	}
	bound, ok := x.bindingToRestore(r, old)
	if !ok {
		return because(denied(), fsmpb.Reason_REASON_BINDING_CHANGED)
	}
	value := x.value(r, old.GetVersion())
	put := x.putOf(r, old)
	put.Sealed, put.ExpectedVersion = value.GetSealed(), op.ExpectedVersion
	x.detail = strings.TrimSuffix(fmt.Sprintf("rollback to version %d, %s", old.GetVersion(), describePut(put, bound)), ", ")
	if refused := x.checkWrite(put, r); refused != nil {
		return refused
	}
	x.write(put, r, bound)
	x.version = r.current()
	x.setValue(r, x.version, value.GetSealed(), value.GetRequestId()) // it opens only with the ID of the request that sealed it
	res := x.written(r, x.version)
	res.GetWritten().Restored, res.GetWritten().ExpiresAt = old.GetVersion(), r.version(0).GetExpiresAt()
	return res
}

// earlier returns version n (0: the newest) among those that were current before, or nil.
func (r *record) earlier(n uint64) *fsmpb.VersionMeta {
	for _, v := range slices.Backward(r.head.GetVersions()) {
		if v.GetVersion() < r.current() && !v.GetPending() && (n == 0 || n == v.GetVersion()) {
			return v
		}
	}
	return nil
}

// putOf returns a put with everything that belongs to a version, except its value.
func (x *access) putOf(r *record, v *fsmpb.VersionMeta) *fsmpb.Put {
	put := &fsmpb.Put{Size: v.GetSize(), Labels: r.labels(x.t, v), Role: v.GetRole(), Canary: v.GetCanary()}
	if v.GetObject() {
		put.Form = fsmpb.Form_FORM_OBJECT
	}
	expires := v.GetExpiresAt()
	if v.PutExpiresAt != nil { // undoing a rotation also undoes its grace period
		expires = v.GetPutExpiresAt()
	}
	if expires != 0 {
		put.Ttl = expires - x.st.Time
	}
	return put
}
