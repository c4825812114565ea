package fsm

import (
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const maxSweep = 1000

// sweep handles what is due in the expiry queue, oldest first, up to the limit: deleted records past their undelete window, join
// tokens, versions past their TTL or grace period, and rotations that fall due. Its audit row counts the secrets that lost a version.
func (x *access) sweep(op *fsmpb.Sweep) *fsmpb.Result {
	due, more := x.t.Due(x.st.Time, int(op.GetLimit()))
	for _, key := range due {
		if x.endDue(key) {
			x.version++
		}
		x.t.Delete(TableExpiry, key)
	}
	return fsmpb.Granted(&fsmpb.Result_Swept{Swept: &fsmpb.Swept{More: more}})
}

// endDue reports whether a secret was destroyed.
func (x *access) endDue(key []byte) bool {
	var e fsmpb.Expiry
	if !x.t.Get(TableExpiry, key, &e) {
		return false
	}
	switch e.GetKind() {
	case fsmpb.Expiry_KIND_TOKEN:
		x.dropToken(e.GetKey())
	case fsmpb.Expiry_KIND_DELETED:
		r := x.recordOf(e.GetKey())
		if r == nil || r.head.GetDeletedAt() != e.GetDeletedAt() || r.head.GetPurgeAt() > x.st.Time { // two deletions can share a time
			return false
		}
		x.purge(r)
		x.logChange(r, fsmpb.Change_KIND_DESTROY, 0)
		return true
	case fsmpb.Expiry_KIND_ROTATION:
		x.fallDue(e.GetKey())
	case fsmpb.Expiry_KIND_VERSION_END:
		return x.destroyEnded(e.GetKey())
	}
	return false
}

func validateSweep(a *fsmpb.Access, _ string) error {
	return require(a.GetSweep().GetLimit() > 0 && a.GetSweep().GetLimit() <= maxSweep, "limit")
}
