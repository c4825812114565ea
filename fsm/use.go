package fsm

import (
	"fmt"
	"net/url"
	"time"

	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// use releases the current version to a broker, which inserts it into one request of the calling agent. The agent must pass all checks
// of a get, the broker must belong to its tenant, and the request must match the secret's binding. For a cloud role the broker gets a
// token, exchanges it for a credential, and sends that only to the role's own service.
func (x *access) use(op *fsmpb.Use) *fsmpb.Result {
	if refused := x.checkBroker(op.GetBroker(), requestOf(op)); refused != nil {
		return refused
	}
	r, v, refused := x.readable(op.GetPath(), op.GetScope(), 0)
	if refused != nil {
		return refused
	}
	match, allowed := binding.Matcher{EncodedDots: x.st.Level >= 1}, r.head.GetBinding()
	bound := match.TargetFor(allowed, op)
	target := bound
	if v.GetRole() != nil && (bound != nil || allowed == nil) { // it stays within the binding of a key that it replaced
		allowed = binding.OfRole(v.GetRole())
		target = match.TargetFor(allowed, op)
	}
	if target == nil {
		return x.unbound(allowed)
	}
	x.detail += max(bound.GetPrefix(), target.GetPrefix()) // the longer prefix; never the whole path, which may hold private data
	if op.GetDatabase() != "" {
		x.detail += " " + binding.Describe(&fsmpb.Binding{Targets: []*fsmpb.Target{target}})
	}
	if op.GetBrokerLevel() < 2 && needsLevel2(target) {
		x.detail += ", the broker is too old"
		return because(denied(), fsmpb.Reason_REASON_BROKER_TOO_OLD)
	}
	if refused := x.applyLimit(r, op, target); refused != nil {
		return refused
	}
	if v.GetRole() != nil {
		return x.withReceipt(x.grantToken(r, v, target), r, v)
	}
	res := x.release(r, v)
	if secret := res.GetSecret(); secret != nil {
		secret.Binding = &fsmpb.Binding{
			Service: allowed.GetService(), Targets: []*fsmpb.Target{target}, Exchange: allowed.GetExchange(), Lead: allowed.GetLead(),
		}
		secret.ClientSecret = x.releaseClientSecret(r)
	}
	return x.withReceipt(res, r, v)
}

// needsLevel2 reports whether a target has something that earlier brokers would ignore.
func needsLevel2(t *fsmpb.Target) bool {
	return t.GetPlace() == fsmpb.Target_PLACE_PATH || t.GetAlsoBearer() || t.GetCa() != "" || t.GetPasswordAuth()
}

// checkBroker refuses a broker that may not act for the calling agent. It names the broker and its request in the audit row.
func (x *access) checkBroker(id, request string) *fsmpb.Result {
	broker, err := x.st.Caller(id)
	if err != nil || broker.Class != ClassBroker {
		return denied()
	}
	x.detail = "via " + broker.Tenant + "/" + broker.Name + " " + request
	switch {
	case broker.Tenant != x.caller.Tenant:
		return denied()
	case x.st.Revoked(broker, time.UnixMilli(x.a.GetBrokerIssued())):
		x.detail += ", revoked broker credential"
		return because(outcome(fsmpb.Outcome_OUTCOME_BLOCKED), fsmpb.Reason_REASON_BROKER_REVOKED)
	case x.st.Blocks(broker):
		return outcome(fsmpb.Outcome_OUTCOME_BLOCKED)
	}
	return nil
}

// unbound refuses a use. The result carries the binding that the request did not match, so that the error can list its targets.
func (x *access) unbound(allowed *fsmpb.Binding) *fsmpb.Result {
	res := outcome(fsmpb.Outcome_OUTCOME_UNBOUND)
	if x.st.Level >= 1 {
		res.Value = &fsmpb.Result_Secret{Secret: &fsmpb.Secret{Binding: allowed}}
	}
	return res
}

// requestOf describes a use for the audit.
func requestOf(op *fsmpb.Use) string {
	if op.GetDatabase() != "" {
		return "database " + url.PathEscape(op.GetDatabase())
	}
	return fmt.Sprintf("%s %s:%d", op.GetMethod(), op.GetHost(), op.GetPort())
}

func validateUse(a *fsmpb.Access, trustDomain string) error {
	op := a.GetUse()
	if !validID(op.GetBroker()) {
		return refuse("broker")
	}
	if a.GetSvid() != fsmpb.SVIDKind_SVID_KIND_JWT {
		return refuse("a use needs the agent's JWT-SVID")
	}
	if binding.CheckUse(op) != nil {
		return refuse("request of an agent")
	}
	return validTarget(a, trustDomain, true)
}
