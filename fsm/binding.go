package fsm

import (
	"slices"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A secret with a binding is brokered. Agents can't read it. A broker inserts it into an agent's request if the request matches one of
// the binding's targets. Only a put sets a binding, so choosing the targets requires knowing the value. Otherwise a caller could have
// an unknown value sent to a host that it controls.

// bindingOf is the binding that a record has after a put; nil: it is a plain secret.
//
// A provisioner's first put in a narrow scope inherits the binding of the secret that it hides from the agent. Otherwise an agent
// could ask for its tenant's expired or deleted key, and read the new one.
func (x *access) bindingOf(r *record, op *fsmpb.Put) *fsmpb.Binding {
	switch {
	case len(op.GetBinding().GetTargets()) > 0:
		return op.GetBinding()
	case op.GetBinding() != nil:
		return nil
	}
	if x.caller.Class != ClassProvisioner || x.decided(r) {
		return r.head.GetBinding()
	}
	return x.inheritsFrom(r).GetBinding()
}

// decided reports whether a provisioner has chosen to make a record brokered or readable.
func (x *access) decided(r *record) bool {
	return r.head.GetBinding() != nil || x.live(r) && r.provided()
}

// inheritsFrom returns the head of the nearest decided record at r's path in a broader scope, or nil.
func (x *access) inheritsFrom(r *record) *fsmpb.Head {
	agent := Scope{TrustDomain: r.scope.TrustDomain, Tenant: r.scope.Tenant, Agent: r.scope.Agent}
	tenant := Scope{TrustDomain: r.scope.TrustDomain, Tenant: r.scope.Tenant}
	for _, s := range []Scope{agent, tenant} {
		if s == r.scope {
			continue
		}
		if broader := x.record(s, r.path); x.decided(broader) {
			return broader.head
		}
	}
	return nil
}

// losesBinding reports whether a put would inherit a binding that a rotation, which sets none, would leave out.
func (x *access) losesBinding(r *record) bool {
	return r.head.GetBinding() == nil && x.bindingOf(r, nil) != nil
}

// bind sets the binding for future versions. It also marks all earlier versions as brokered, because they often hold the same key. No
// later put makes them readable again.
func (r *record) bind(b *fsmpb.Binding) {
	r.head.Binding = b
	if b == nil {
		r.head.Limit = nil
		return
	}
	for _, v := range r.head.GetVersions() {
		v.Brokered = true
	}
}

// checkFit refuses a value that brokers could not use under a binding. In particular, it keeps a private key or an OAuth grant away from
// any binding that would send it as it is.
func checkFit(b *fsmpb.Binding, form fsmpb.Form, unsendable bool) *fsmpb.Result {
	unless := func(fits bool, reason fsmpb.Reason) *fsmpb.Result {
		if fits {
			return nil
		}
		return because(invalid(), reason)
	}
	switch kind := b.GetExchange().GetKind(); {
	case b == nil:
		return nil
	case form == fsmpb.Form_FORM_OBJECT:
		return because(invalid(), fsmpb.Reason_REASON_BROKERED_OBJECT)
	case kind == fsmpb.Exchange_KIND_GITHUB_APP:
		return unless(form == fsmpb.Form_FORM_PRIVATE_KEY, fsmpb.Reason_REASON_NEEDS_PRIVATE_KEY)
	case kind == fsmpb.Exchange_KIND_REFRESH_TOKEN:
		return unless(form == fsmpb.Form_FORM_OAUTH_GRANT, fsmpb.Reason_REASON_NEEDS_GRANT)
	case form == fsmpb.Form_FORM_PRIVATE_KEY, form == fsmpb.Form_FORM_OAUTH_GRANT:
		return because(invalid(), fsmpb.Reason_REASON_NEEDS_EXCHANGE)
	case slices.ContainsFunc(b.GetTargets(), func(t *fsmpb.Target) bool { return t.GetPlace() == fsmpb.Target_PLACE_POSTGRES }):
		return unless(!unsendable || form == fsmpb.Form_FORM_PASSWORD, fsmpb.Reason_REASON_NEEDS_PASSWORD)
	}
	return unless(!unsendable, fsmpb.Reason_REASON_UNSENDABLE)
}
