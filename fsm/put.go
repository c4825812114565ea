package fsm

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// put writes the next version.
func (x *access) put(op *fsmpb.Put) *fsmpb.Result {
	if forProvisioners(op) && x.caller.Class != ClassProvisioner {
		return because(denied(), fsmpb.Reason_REASON_PROVISIONERS_ONLY)
	}
	r, refused := x.recordToChange(op.GetPath(), op.GetScope(), mayWrite)
	if refused != nil {
		return refused
	}
	bound := x.bindingOf(r, op)
	x.detail = describePut(op, bound)
	if refused := x.checkPut(op, r, bound); refused != nil {
		return refused
	}
	if op.GetRequest() != 0 && x.answerRequest(op.GetRequest(), r.scope, r.path, fsmpb.SecretRequest_STATE_APPROVED, "") == nil {
		return because(notFound(), fsmpb.Reason_REASON_REQUEST_NOT_OPEN)
	}
	x.write(op, r, bound)
	x.version = r.head.GetVersion()
	res := x.written(r, x.version)
	if op.GetKeepLabels() {
		res.GetWritten().Labels = r.labels(x.t, r.version(0))
	}
	return res
}

// forProvisioners reports whether a put uses a field that only provisioners may set.
func forProvisioners(op *fsmpb.Put) bool {
	return op.GetBinding() != nil || op.GetRole() != nil || op.GetCanary() != fsmpb.Canary_CANARY_NONE || op.GetRequest() != 0
}

// describePut tells auditors what is special about a put. It names the value's binding also where that is inherited:
// another provisioner may have chosen it.
func describePut(op *fsmpb.Put, bound *fsmpb.Binding) string {
	var parts []string
	if op.GetRequest() != 0 {
		parts = append(parts, fmt.Sprintf("approves request %d", op.GetRequest()))
	}
	if op.GetTtl() != 0 {
		parts = append(parts, audit.DetailEnds+time.Duration(op.GetTtl()).String())
	}
	if op.GetCanary() != fsmpb.Canary_CANARY_NONE {
		parts = append(parts, audit.DetailCanary)
	}
	switch {
	case op.GetRole() != nil:
		parts = append(parts, binding.DescribeRole(op.GetRole()))
		if bound != nil {
			parts = append(parts, "brokered")
		}
	case bound != nil || op.GetBinding() != nil:
		parts = append(parts, binding.Describe(bound))
	}
	return strings.Join(parts, ", ")
}

// mayChange reports whether the caller may change a record. An agent can't if a provisioner put it last, or if it
// has a binding. A record keeps its binding after its last version has expired.
func (x *access) mayChange(r *record) bool {
	provided := r.present() && r.provided() || r.head.GetBinding() != nil
	return x.caller.Class == ClassProvisioner || !provided
}

// provisions reports whether the caller's write counts as a provisioner's. An operator's only write is a copy.
func (x *access) provisions() bool {
	return x.caller.Class == ClassProvisioner || x.caller.Class == ClassOperator
}

func (x *access) checkPut(op *fsmpb.Put, r *record, bound *fsmpb.Binding) *fsmpb.Result {
	if op.GetSize() > x.st.Settings.GetValueMaxBytes() {
		return invalid()
	}
	if op.GetRole() != nil && bound.GetExchange() != nil {
		return because(invalid(), fsmpb.Reason_REASON_ROLE_WITH_EXCHANGE)
	}
	if bound == nil && r.head.GetLimit() != nil {
		return because(invalid(), fsmpb.Reason_REASON_LOSES_LIMIT)
	}
	if refused := checkFit(bound, op.GetForm(), op.GetUnsendable()); refused != nil {
		return refused
	}
	return x.checkWrite(op, r)
}

// checkWrite has the checks of a put that don't depend on what the value is.
func (x *access) checkWrite(op *fsmpb.Put, r *record) *fsmpb.Result {
	if op.ExpectedVersion != nil {
		live := uint64(0)
		if x.live(r) || op.GetVaultCas() && r.present() && r.head.GetDeletedAt() == 0 {
			live = r.current()
		}
		if op.GetExpectedVersion() != live {
			x.version = live
			if op.GetRequest() != 0 && op.GetExpectedVersion() == 0 {
				return because(conflict(), fsmpb.Reason_REASON_APPROVAL_REPLACES)
			}
			return conflict()
		}
	}
	if x.shadowed(r) {
		return outcome(fsmpb.Outcome_OUTCOME_SHADOWED)
	}
	secrets := uint64(1)
	if r.listed() {
		secrets = 0
	}
	if !x.withinQuota(r.scope, secrets, op.GetSize()) {
		return overQuota()
	}
	return nil
}

// shadowed reports whether resolve would hide what an agent is about to write. That happens if a provisioner put the same path in a
// broader scope, or if the write is to the agent's scope and the caller's process has its own record at that path.
func (x *access) shadowed(r *record) bool {
	if x.caller.Class != ClassAgent {
		return false
	}
	scopes := ReadScopes(x.caller)
	own, agent, tenant := scopes[0], scopes[1], scopes[2]
	if x.recordToRead(tenant, r.path).provided() {
		return true
	}
	if r.scope.Kind() == ScopeAgent {
		return x.recordToRead(own, r.path).present()
	}
	return x.recordToRead(agent, r.path).provided()
}

func (x *access) write(op *fsmpb.Put, r *record, bound *fsmpb.Binding) {
	labels := op.GetLabels()
	if op.GetKeepLabels() {
		labels = r.labels(x.t, r.version(0))
	}
	if r.head.GetDeletedAt() != 0 { // a put ends a deletion: what was deleted does not come back
		x.empty(r)
	}
	if r.head == nil {
		r.head = &fsmpb.Head{Path: r.path, Scope: r.scope.String()}
	}
	if rot := r.head.GetRotation(); rot != nil && !rot.GetByProvisioner() && x.provisions() {
		x.dropPending(r) // the agent or broker may not finish any more, so its lease must not hold up the provisioner's
		r.head.Rotation = nil
	}
	x.dropClientSecret(r)
	x.rememberBinding(r)
	x.inheritLimit(r, bound)
	r.bind(bound)
	v := x.addVersion(r, op.GetSealed(), op.GetSize(), labels)
	v.Object = op.GetForm() == fsmpb.Form_FORM_OBJECT
	v.Role = op.GetRole()
	v.Canary = op.GetCanary()
	if op.GetTtl() != 0 {
		x.endVersion(r, v, x.st.Time+op.GetTtl())
	}
	r.head.ByProvisioner = x.provisions()
	switch {
	case op.GetRole() != nil: // it has no value to rotate
		r.head.Period = 0
	case op.Rotation != nil:
		r.head.Period = op.GetRotation()
	}
	x.setCurrent(r, v)
	x.prune(r)
	x.save(r)
	x.logChange(r, fsmpb.Change_KIND_PUT, r.head.Version)
}

func (x *access) written(r *record, version uint64) *fsmpb.Result {
	return fsmpb.Granted(&fsmpb.Result_Written{Written: &fsmpb.Written{
		Path: r.path, Scope: r.scope.String(), Version: version, Time: x.st.Time, Binding: r.head.GetBinding(),
	}})
}

func validatePut(a *fsmpb.Access, trustDomain string) error {
	p := a.GetPut()
	return cmp.Or(
		validateChange(a, trustDomain),
		validRotationPeriod(p.GetRotation()),
		require(validPeriod(p.GetTtl()), "expires_in"),
		require(binding.Check(p.GetBinding()) == nil, "binding"),
		require(p.GetRole() == nil || binding.CheckRole(p.GetRole()) == nil && p.GetSize() == 0, "cloud role"),
		require(!p.GetKeepLabels() || len(p.GetLabels()) == 0, "metadata: leave it empty with keep_metadata"),
		validValue(p.GetSealed(), p.GetSize(), p.GetLabels()))
}
