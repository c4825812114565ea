package fsm

import (
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// resolve finds the record that a read names, and loads it with read (x.record or x.recordToRead). If the caller names a scope, only that
// scope is searched. Otherwise an agent gets the record in the narrowest scope that a provisioner wrote, so that no process can shadow
// a provisioned secret. If there is none, it gets the narrowest record of any writer. A deleted record counts until it is destroyed,
// so that a deletion does not uncover another secret. resolve returns either a record or a refusal.
func (x *access) resolve(path, scope string, read func(Scope, string) *record) (*record, *fsmpb.Result) {
	scopes, refused := x.scopesToSee(scope)
	if refused != nil {
		return nil, refused
	}
	if scope != "" { // the audit names it even if nothing is found
		x.scope = scope
	}
	var found *record
	for _, s := range scopes {
		r := read(s, path)
		if r.present() && (found == nil || r.provided()) {
			found = r
		}
		if found != nil && found.provided() {
			break
		}
	}
	if found != nil {
		x.scope = found.scope.String()
		return found, nil
	}
	if scope == "" && x.inSibling(path) {
		return nil, denied()
	}
	return nil, notFound()
}

// resolveListed is resolve for metadata. Where there is no secret, it also finds a binding that has outlived one.
func (x *access) resolveListed(path, scope string, read func(Scope, string) *record) (*record, *fsmpb.Result) {
	r, refused := x.resolve(path, scope, read)
	if refused.GetOutcome() != fsmpb.Outcome_OUTCOME_NOT_FOUND {
		return r, refused
	}
	scopes, _ := x.scopesToSee(scope) // resolve has checked them
	for _, s := range scopes {
		if r := x.record(s, path); r.listed() {
			x.scope = s.String()
			return r, nil
		}
	}
	return nil, refused
}

// scopesToSee returns the scope that a caller names, or else all that an agent reads, the narrowest first.
func (x *access) scopesToSee(scope string) ([]Scope, *fsmpb.Result) {
	if scope != "" {
		s, refused := x.namedScope(scope)
		return []Scope{s}, refused
	}
	if x.caller.Class != ClassAgent {
		return nil, invalid()
	}
	return append(x.scopes[:0], ReadScopes(x.caller)...), nil
}

// namedScope parses the scope that a caller names, and refuses one that the caller may not see.
func (x *access) namedScope(scope string) (Scope, *fsmpb.Result) {
	s, err := parseFullScope(scope, x.st.TrustDomain)
	if err != nil {
		return s, invalid()
	}
	if !MaySee(x.caller, s) {
		return s, denied()
	}
	return s, nil
}

// recordToChange reads a record, or refuses if the caller may not change that scope or that record.
func (x *access) recordToChange(path, scope string, may func(Caller, Scope) bool) (*record, *fsmpb.Result) {
	s, err := parseFullScope(scope, x.st.TrustDomain)
	if err != nil || !may(x.caller, s) {
		return nil, denied()
	}
	r := x.record(s, path)
	if !x.mayChange(r) {
		return nil, because(denied(), fsmpb.Reason_REASON_PROVISIONED)
	}
	return r, nil
}

// undeletedRecord is recordToChange for a record that must exist, and must not be deleted.
func (x *access) undeletedRecord(path, scope string) (*record, *fsmpb.Result) {
	r, refused := x.recordToChange(path, scope, mayWrite)
	switch {
	case refused != nil:
		return nil, refused
	case !r.present():
		return nil, because(notFound(), fsmpb.Reason_REASON_NOT_IN_SCOPE)
	case r.head.GetDeletedAt() != 0:
		return nil, because(notFound(), fsmpb.Reason_REASON_DELETED)
	}
	return r, nil
}
