package fsm

import (
	"cmp"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// get releases a version. It reads the sealed bytes now, while the entry is applied, because a later entry may prune or destroy them
// before the node answers.
func (x *access) get(op *fsmpb.Get) *fsmpb.Result {
	r, v, refused := x.readable(op.GetPath(), op.GetScope(), op.GetVersion())
	switch {
	case refused != nil:
		return refused
	case v.GetRole() != nil:
		return outcome(fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
	case v.GetBrokered():
		return outcome(fsmpb.Outcome_OUTCOME_BROKERED)
	}
	return x.release(r, v)
}

// readable finds a version (0: the current one), or returns a refusal. Deleted, destroyed and expired versions count as not found. So
// does a pending version, except for the holder of the rotation's lease.
func (x *access) readable(path, scope string, version uint64) (*record, *fsmpb.VersionMeta, *fsmpb.Result) {
	read := x.recordToRead
	if version != 0 {
		read = x.record
	}
	r, refused := x.resolve(path, scope, read)
	if refused != nil {
		return nil, nil, refused
	}
	x.version = version
	v := r.version(version)
	switch destroyed := v == nil || v.GetDestroyed() || x.ended(v); {
	case r.head.GetDeletedAt() != 0:
		return nil, nil, x.unreadable(r, v, fsmpb.Reason_REASON_DELETED)
	case destroyed && version == 0:
		return nil, nil, x.unreadable(r, v, fsmpb.Reason_REASON_CURRENT_GONE)
	case destroyed:
		return nil, nil, x.unreadable(r, v, fsmpb.Reason_REASON_NONE)
	case v.GetDeletedAt() != 0:
		return nil, nil, x.unreadable(r, v, fsmpb.Reason_REASON_VERSION_DELETED)
	case v.GetPending() && r.head.GetRotation().GetHolder() != x.caller.ID:
		return nil, nil, notFound()
	}
	x.version = v.GetVersion()
	if v.GetCanary() != fsmpb.Canary_CANARY_NONE {
		return nil, nil, x.readCanary(v)
	}
	return r, v, nil
}

// unreadable refuses a version that is deleted or destroyed. The result has the metadata that Vault sends with its 404.
func (x *access) unreadable(r *record, v *fsmpb.VersionMeta, reason fsmpb.Reason) *fsmpb.Result {
	res := because(notFound(), reason)
	if x.st.Level >= 4 && v != nil && !v.GetPending() {
		res.Value = &fsmpb.Result_Secret{Secret: &fsmpb.Secret{
			Version: v.GetVersion(), CreatedAt: v.GetCreatedAt(), Labels: r.labels(x.t, v),
			DeletedAt: cmp.Or(v.GetDeletedAt(), r.head.GetDeletedAt()), Destroyed: v.GetDestroyed() || x.ended(v),
		}}
	}
	return res
}

// maxReleased bounds the bytes of values in the results of one entry, since the leader holds them all in memory. If a value does not
// fit, its caller is told to retry.
const maxReleased = 64 << 20

// release grants a version. The result carries the sealed value, which the node that received the call decrypts.
func (x *access) release(r *record, v *fsmpb.VersionMeta) *fsmpb.Result {
	if x.capture == nil {
		return granted()
	}
	s := r.secret(x.t, v)
	if size := int(v.GetSize()); size <= *x.capture {
		*x.capture -= size
		value := x.value(r, v.GetVersion())
		s.Sealed, s.Digest, s.RequestId = value.GetSealed(), value.GetDigest(), value.GetRequestId()
	}
	return fsmpb.Granted(&fsmpb.Result_Secret{Secret: s})
}
