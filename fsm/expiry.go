package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const domainExpiry = "expiry"

// expire queues something for the sweep at that time.
func (x *access) expire(at int64, e *fsmpb.Expiry) {
	x.t.Set(TableExpiry, expiryKey(x.t, at, e.GetKind(), e.GetKey()), e)
}

// expiryKey is the due time, followed by eight bytes of HMAC that separate rows with the same time.
func expiryKey(t Tx, at int64, kind fsmpb.Expiry_Kind, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(at)), t.Opaque(domainExpiry, string(key), kind.String())[:8]...)
}

// endVersion makes a version expire at a time, unless it already expires earlier. From then on no read finds it, and a sweep destroys
// it.
func (x *access) endVersion(r *record, v *fsmpb.VersionMeta, at int64) {
	if v.GetExpiresAt() == 0 || at < v.GetExpiresAt() {
		x.cancelEnd(r, v)
		v.ExpiresAt = at
		x.expire(at, &fsmpb.Expiry{Kind: fsmpb.Expiry_KIND_VERSION_END, Key: r.key})
	}
}

// cancelEnd takes a version's end out of the queue, where it could stay for years after the version.
// Versions of a record that end at the same time share a row.
func (x *access) cancelEnd(r *record, v *fsmpb.VersionMeta) {
	shares := func(o *fsmpb.VersionMeta) bool {
		return o != v && !o.GetDestroyed() && o.GetExpiresAt() == v.GetExpiresAt()
	}
	if v.GetExpiresAt() != 0 && !slices.ContainsFunc(r.head.GetVersions(), shares) {
		x.t.Delete(TableExpiry, expiryKey(x.t, v.GetExpiresAt(), fsmpb.Expiry_KIND_VERSION_END, r.key))
	}
}

// destroyEnded destroys the versions whose TTL or grace period is over, and reports whether there were any.
func (x *access) destroyEnded(key []byte) bool {
	r := x.recordOf(key)
	if r == nil {
		return false
	}
	destroyed := false
	for _, v := range slices.Clone(r.head.GetVersions()) {
		if x.ended(v) && !v.GetDestroyed() {
			x.destroyVersion(r, v)
			x.logChange(r, fsmpb.Change_KIND_DESTROY, v.GetVersion())
			destroyed = true
		}
	}
	return destroyed
}
