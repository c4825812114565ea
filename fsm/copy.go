package fsm

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// A sealed value opens only in its own record, so a copy takes two accesses. A describe releases the source's value to the receiving
// node, which seals it for the destination. The copy then stores that, and takes everything else from the state, so that the operator
// can't choose where the value goes. Both run all checks: no node opens a value for a copy that is refused.

// prepareCopy releases the source's current version, if the copy would be granted now.
func (x *access) prepareCopy(op *fsmpb.Describe) *fsmpb.Result {
	if x.caller.Class != ClassOperator {
		return denied()
	}
	wanted := &fsmpb.Copy{Path: op.GetCopyPath(), Scope: op.GetCopyScope(), SourcePath: op.GetPath(), SourceScope: op.GetScope()}
	x.detail = "for a copy to " + x.otherEnd(wanted, wanted.GetPath(), wanted.GetScope())
	source, _, refused := x.checkCopy(wanted)
	if refused != nil {
		return refused
	}
	x.version = source.current()
	return x.release(source, source.version(0))
}

// copy also follows a describe that was refused, because only the copy's result is remembered for retries.
func (x *access) copy(op *fsmpb.Copy) *fsmpb.Result {
	source, r, refused := x.checkCopy(op)
	if refused != nil {
		return refused
	}
	if op.GetSourceVersion() != source.current() {
		return because(conflict(), fsmpb.Reason_REASON_CHANGED_MEANWHILE)
	}
	put, bound := x.putOf(source, source.version(0)), source.head.GetBinding()
	put.Sealed = op.GetSealed()
	x.write(put, r, bound)
	if limit := source.head.GetLimit(); limit != nil { // otherwise it keeps the one that a put inherits
		r.head.Limit = limit
		x.save(r)
	}
	x.version = r.current()
	x.detail = strings.TrimSuffix(x.copyDetail(op)+", "+describePut(put, bound), ", ")
	res := x.written(r, x.version)
	w := res.GetWritten()
	w.Restored, w.ExpiresAt, w.Limit = source.current(), r.version(0).GetExpiresAt(), r.head.GetLimit()
	return res
}

// checkCopy returns the source and the destination, or a refusal.
func (x *access) checkCopy(op *fsmpb.Copy) (source, r *record, refused *fsmpb.Result) {
	from, to, ok := x.scopesOfCopy(op)
	if !ok {
		return nil, nil, because(denied(), fsmpb.Reason_REASON_COPY_ACROSS_TENANTS)
	}
	source, r = x.record(from, op.GetSourcePath()), x.record(to, op.GetPath())
	switch v := source.version(0); {
	case !x.live(source):
		refused = because(notFound(), fsmpb.Reason_REASON_NO_SOURCE)
	case v.GetCanary() != fsmpb.Canary_CANARY_NONE: // this is no read of it, and the audit shows operators all canaries
		refused = because(invalid(), fsmpb.Reason_REASON_COPY_OF_CANARY)
	case v.GetRole() != nil:
		refused = because(invalid(), fsmpb.Reason_REASON_COPY_OF_ROLE)
	case source.holdsGrant():
		refused = because(invalid(), fsmpb.Reason_REASON_COPY_OF_GRANT)
	case v.GetSize() > x.st.Settings.GetValueMaxBytes():
		refused = because(invalid(), fsmpb.Reason_REASON_COPY_TOO_LARGE)
	case r.listed():
		refused = because(conflict(), fsmpb.Reason_REASON_DESTINATION_EXISTS)
	case source.head.GetBinding() == nil && x.inheritsFrom(r).GetBinding() != nil: // a hidden key in a narrower scope still wins
		refused = because(outcome(fsmpb.Outcome_OUTCOME_SHADOWED), fsmpb.Reason_REASON_SHADOWS_HIDDEN)
	default:
		refused = x.checkWrite(&fsmpb.Put{Size: v.GetSize()}, r)
	}
	return source, r, refused
}

// scopesOfCopy reports whether both scopes belong to one tenant.
func (x *access) scopesOfCopy(op *fsmpb.Copy) (from, to Scope, ok bool) {
	from, fromErr := parseFullScope(op.GetSourceScope(), x.st.TrustDomain)
	to, toErr := parseFullScope(op.GetScope(), x.st.TrustDomain)
	return from, to, fromErr == nil && toErr == nil && from.Tenant == to.Tenant
}

// copyDetail names the source in the destination's audit row.
func (x *access) copyDetail(op *fsmpb.Copy) string {
	source := op.GetSourcePath()
	if op.GetSourceVersion() != 0 {
		source = fmt.Sprintf("version %d of %s", op.GetSourceVersion(), source)
	}
	return "copy of " + x.otherEnd(op, source, op.GetSourceScope())
}

// otherEnd names one end of a copy in the other's audit row. A tenant's auditor must not learn another tenant's paths from it.
func (x *access) otherEnd(op *fsmpb.Copy, name, scope string) string {
	if _, _, ok := x.scopesOfCopy(op); !ok {
		return "a secret of another tenant"
	}
	return name + " in " + scope
}

func validateCopy(a *fsmpb.Access, trustDomain string) error {
	op := a.GetCopy()
	_, err := ParsePath(op.GetSourcePath())
	return cmp.Or(
		validateChange(a, trustDomain),
		require(err == nil, "source path"),
		validScope(op.GetSourceScope(), trustDomain, false),
		require((op.GetSourceVersion() == 0) == (len(op.GetSealed()) == 0) && len(op.GetSealed()) <= seal.MaxSealed, "size of the value"))
}
