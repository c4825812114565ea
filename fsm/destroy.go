package fsm

import "github.com/hexrdev/hexrd/fsm/fsmpb"

// destroy makes one version, or with 0 all, unreadable for good.
func (x *access) destroy(op *fsmpb.Destroy) *fsmpb.Result {
	r, refused := x.recordToChange(op.GetPath(), op.GetScope(), mayDestroy)
	if refused != nil {
		return refused
	}
	x.version = op.GetVersion()
	if !r.listed() {
		return because(notFound(), fsmpb.Reason_REASON_NOT_IN_SCOPE)
	}
	if op.GetVersion() != 0 {
		v := r.version(op.GetVersion())
		// Streams and sessions may still use a brokered version whose grace period has ended.
		inUse := x.st.Level >= 2 && (v.GetBrokered() || v.GetRole() != nil) && !v.GetWithdrawn() && (!v.GetDestroyed() || v.PutExpiresAt != nil)
		switch {
		case v == nil:
			return notFound()
		case v.GetDestroyed() && !inUse:
			return gone()
		}
		v.Withdrawn = inUse
		x.destroyVersion(r, v)
	} else {
		if !op.GetKeepBinding() {
			r.bind(nil)
		}
		x.purge(r)
	}
	x.logChange(r, fsmpb.Change_KIND_DESTROY, op.GetVersion())
	return x.written(r, op.GetVersion())
}

// destroyVersion destroys one version. Destroying the pending version ends its rotation. Destroying the last version empties the record.
func (x *access) destroyVersion(r *record, v *fsmpb.VersionMeta) {
	if v.GetPending() {
		x.dropPending(r)
		r.head.Rotation = nil
	} else {
		x.dropVersion(r, v, x.t.Erase)
	}
	if !r.present() {
		x.empty(r)
	}
	x.save(r)
}
