package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Brokers renew an OAuth grant by sending its refresh token, and many providers revoke a grant whose token arrives twice. So a broker
// first takes the record's rotation lease, and gets it only if the version that it read is still current.

const (
	renewalLease = int64(time.Minute)
	maxGrant     = 64 << 10
)

func (r *record) holdsGrant() bool { return isGrant(r.head.GetBinding()) }

func isGrant(b *fsmpb.Binding) bool {
	return b.GetExchange().GetKind() == fsmpb.Exchange_KIND_REFRESH_TOKEN
}

// renewBegin gives the lease to a broker, if the calling agent may use the grant through it.
func (x *access) renewBegin(op *fsmpb.RenewBegin) *fsmpb.Result {
	if refused := x.checkBroker(op.GetBroker(), audit.DetailRenewal); refused != nil {
		return refused
	}
	scope := ""
	if x.st.Level >= 2 { // the use may have named its scope
		scope = op.GetScope()
	}
	found, v, refused := x.readable(op.GetPath(), scope, 0)
	if refused != nil {
		return refused
	}
	r := x.record(found.scope, found.path)
	old := r.head.GetRotation()
	switch {
	case r.scope.String() != op.GetScope() || v.GetVersion() != op.GetVersion():
		return conflict()
	case !r.holdsGrant():
		return because(invalid(), fsmpb.Reason_REASON_NOT_RENEWABLE)
	case old.GetLeaseUntil() > x.st.Time && old.GetBase() == r.current(): // a put voids a rotation that began before it
		return because(conflict(), fsmpb.Reason_REASON_LEASE_HELD)
	}
	x.dropPending(r)
	r.head.Generation++
	r.head.Rotation = &fsmpb.Rotation{Holder: op.GetBroker(), Generation: r.head.Generation, LeaseUntil: x.st.Time + renewalLease, Base: r.current()}
	x.save(r)
	via := x.detail
	res := x.rotationState(r)
	x.version, x.detail = r.current(), via+", "+x.detail
	return res
}

// renewCommit replaces the current version. The provider has already spent the old refresh token, so a refusal loses the grant.
// It therefore ignores quotas, and also updates a deleted record or version, which may be undeleted. The record gains no version,
// and its deletion, writer, expiry and rotation schedule stay as they are.
func (x *access) renewCommit(op *fsmpb.RenewCommit) *fsmpb.Result {
	scope, err := parseFullScope(op.GetScope(), x.st.TrustDomain)
	if err != nil || scope.Tenant != x.caller.Tenant {
		return denied()
	}
	r := x.record(scope, op.GetPath())
	holds := x.holdsLease(r, op.GetGeneration())
	x.detail = audit.DetailRenewal + ", " + x.detail
	if !holds || r.head.GetRotation().GetBase() != r.current() || !r.holdsGrant() {
		return because(conflict(), fsmpb.Reason_REASON_LEASE_LOST)
	}
	old := r.version(0)
	if old == nil || old.GetDestroyed() || x.ended(old) {
		return because(notFound(), fsmpb.Reason_REASON_CURRENT_GONE)
	}
	v := x.addVersion(r, op.GetSealed(), op.GetSize(), r.labels(x.t, old))
	v.DeletedAt = old.GetDeletedAt()
	x.dropVersion(r, old, x.t.Delete) // as prune does, or every renewal would cause a compaction
	r.head.Versions = slices.DeleteFunc(r.head.Versions, func(o *fsmpb.VersionMeta) bool { return o == old })
	if old.GetExpiresAt() != 0 {
		x.endVersion(r, v, old.GetExpiresAt())
	}
	r.head.Current, r.head.Rotation = 0, nil
	x.save(r)
	x.version = v.GetVersion()
	if r.deletedAt() == 0 {
		x.logChange(r, fsmpb.Change_KIND_ROTATE, x.version)
	}
	return x.written(r, x.version)
}

func validateRenewBegin(a *fsmpb.Access, trustDomain string) error {
	return cmp.Or(
		require(validID(a.GetRenewBegin().GetBroker()), "broker"),
		require(a.GetSvid() == fsmpb.SVIDKind_SVID_KIND_JWT, "a renewal needs the agent's JWT-SVID"),
		validateChange(a, trustDomain))
}

func validateRenewCommit(a *fsmpb.Access, trustDomain string) error {
	op := a.GetRenewCommit()
	return cmp.Or(require(op.GetSize() <= maxGrant, "size of the grant"), validValue(op.GetSealed(), op.GetSize(), nil), validateChange(a, trustDomain))
}
