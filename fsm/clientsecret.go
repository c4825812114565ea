package fsm

import (
	"cmp"
	"slices"

	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// An OAuth grant is one sealed value, which holds the client secret and which brokers rewrite at every renewal. A new client secret
// is therefore stored beside it, as a version that never becomes current, and a use releases both. So a provisioner and a renewing
// broker never overwrite each other, and keys, quotas and backups treat the client secret like any other version.

// setClientSecret leaves the current version, its binding and its lease as they are.
func (x *access) setClientSecret(op *fsmpb.SetClientSecret) *fsmpb.Result {
	x.detail = "client secret"
	r, refused := x.recordToRotate(op.GetPath(), op.GetScope())
	switch {
	case refused != nil:
		return refused
	case !r.holdsGrant():
		return because(invalid(), fsmpb.Reason_REASON_NO_GRANT)
	case !x.live(r):
		return because(notFound(), fsmpb.Reason_REASON_CURRENT_GONE)
	case !x.withinQuota(r.scope, 0, op.GetSize()):
		return overQuota()
	}
	grant := r.version(0)
	x.dropClientSecret(r)
	v := x.addVersion(r, op.GetSealed(), op.GetSize(), nil)
	if grant.GetExpiresAt() != 0 {
		x.endVersion(r, v, grant.GetExpiresAt())
	}
	r.head.Current, r.head.ClientSecret = grant.GetVersion(), v.GetVersion()
	x.save(r)
	x.version = v.GetVersion()
	x.detail += ", " + binding.Describe(r.head.GetBinding()) // another provisioner may have chosen the token URL
	return x.written(r, x.version)
}

// dropClientSecret destroys the client secret that is stored beside a grant, if there is one.
func (x *access) dropClientSecret(r *record) {
	if n := r.head.GetClientSecret(); n != 0 {
		v := r.version(n)
		x.dropVersion(r, v, x.t.Erase)
		r.head.Versions = slices.DeleteFunc(r.head.Versions, func(o *fsmpb.VersionMeta) bool { return o == v })
		r.head.ClientSecret = 0
	}
}

// releaseClientSecret returns nil if the one inside the grant applies.
func (x *access) releaseClientSecret(r *record) *fsmpb.Secret {
	n := r.head.GetClientSecret()
	if n == 0 {
		return nil
	}
	r = x.record(r.scope, r.path) // a use has read only the current version
	if v := r.version(n); v.GetDestroyed() || v.GetDeletedAt() != 0 {
		return nil
	}
	return x.release(r, r.version(n)).GetSecret()
}

func validateClientSecret(a *fsmpb.Access, trustDomain string) error {
	op := a.GetSetClientSecret()
	return cmp.Or(validValue(op.GetSealed(), op.GetSize(), nil), validateChange(a, trustDomain))
}
