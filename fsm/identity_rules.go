package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	// MaxID bounds the SPIFFE IDs that rules can be for: each fits into an audit row's detail, with what it is taken for.
	MaxID = audit.MaxDetail / 2

	maxRefused = 100 // identities that are remembered
)

// MaxIdentityRules returns how many rules the cluster can hold at its feature level.
func (st *State) MaxIdentityRules() int {
	if st.Level < 4 {
		return 1000
	}
	return 4000
}

// checkRule returns an error that says what is wrong with a rule.
func (st *State) checkRule(r *fsmpb.IdentityRule) error {
	segments := splitID(r.GetId())
	class := ruleClasses[r.GetClass()]
	foreign := segments != nil && segments[0] != st.TrustDomain
	switch {
	case segments == nil:
		return errors.New("write it as spiffe://TRUST-DOMAIN/SEGMENT/...; a segment is a word, *, {tenant}, {agent} or {process}")
	case reserved(r.GetId(), st.TrustDomain):
		return errors.New("IDs that begin with agent/ or hexr/ mean what they say, and no rule changes that")
	case class == 0, st.Level < class.Level():
		return errors.New("a rule makes an agent, a provisioner, an operator, an auditor, a broker, a scraper or a witness")
	case class != ClassAgent && foreign:
		return errors.New("another trust domain can have agents only")
	case class != ClassAgent && isPattern(segments):
		return errors.New("a pattern is for agents: name a caller of any other class by its whole ID")
	case foreign && slices.Contains(segments, tenantSegment):
		return errors.New("another trust domain doesn't choose its tenant: give --tenant in place of {tenant}")
	}
	if err := checkParts(r, class, segments); err != nil {
		return err
	}
	if err := st.checkIssuerRule(r.GetId(), r); err != nil {
		return err
	}
	return st.checkOverlap(r.GetId())
}

// checkParts: each part of what the ID is taken for comes either from the ID or from the rule.
func checkParts(r *fsmpb.IdentityRule, class Class, segments []string) error {
	for _, part := range []struct {
		name, value string
		belongs     bool // to callers of this class
	}{
		{"tenant", r.GetTenant(), class == ClassAgent || class == ClassProvisioner || class == ClassBroker || class == ClassAuditor},
		{"agent", r.GetAgent(), class == ClassAgent},
		{"process", r.GetProcess(), class == ClassAgent},
		{"name", r.GetName(), class != ClassAgent},
	} {
		inID := 0
		for _, s := range segments {
			if s == "{"+part.name+"}" {
				inID++
			}
		}
		switch inRule := part.value != ""; {
		case inRule && !part.belongs:
			return fmt.Errorf("an identity of the class %s has no %s", class, part.name)
		case inID > 1, inID == 1 && inRule:
			return fmt.Errorf("the %s is given twice", part.name)
		case inRule && !validSegment(part.value):
			return fmt.Errorf("the %s has up to %d letters, digits, dots, dashes and underscores", part.name, maxSegment)
		case inRule, inID == 1, !part.belongs, part.name == "process": // without a process it is main
		case class == ClassAuditor && part.name == "tenant": // it sees all tenants
		case class == ClassAgent:
			return fmt.Errorf("the %s is missing: give --%s, or have {%s} in the ID", part.name, part.name, part.name)
		default:
			return fmt.Errorf("the %s of the %s is missing", part.name, class)
		}
	}
	return nil
}

// checkOverlap refuses a rule if an ID could fit it and another one, unless exactly one of them
// is a pattern: so the order of rules never matters.
func (st *State) checkOverlap(id string) error {
	segments := splitID(id)
	pattern := isPattern(segments)
	for _, other := range st.Identities.GetRules() {
		if !pattern && other.GetId() != id { // most rules are exact, and splitting each of them is slow
			continue
		}
		if theirs := splitID(other.GetId()); pattern == isPattern(theirs) && overlap(segments, theirs) {
			return fmt.Errorf("rule %d, %s, is for some of the same IDs: remove it, or make one of them narrower", other.GetNumber(), other.GetId())
		}
	}
	return nil
}

func overlap(a, b []string) bool {
	return slices.EqualFunc(a, b, func(a, b string) bool { return a == b || standsForOthers(a) || standsForOthers(b) })
}

// splitID gives the trust domain and the segments of a workload's SPIFFE ID, in any trust
// domain, or of a pattern of them; nil if it is neither.
func splitID(s string) []string {
	rest, ok := strings.CutPrefix(s, scheme)
	parts := strings.Split(rest, "/")
	if !ok || len(parts) < 2 || !validTrustDomain(parts[0]) {
		return nil
	}
	for _, segment := range parts[1:] {
		if !standsForOthers(segment) && !validIDSegment(segment) {
			return nil
		}
	}
	return parts
}

// validID: the SPIFFE ID of a workload, in any trust domain.
func validID(s string) bool {
	rest, ok := strings.CutPrefix(s, scheme)
	trustDomain, path, _ := strings.Cut(rest, "/")
	return ok && len(s) <= MaxID && validTrustDomain(trustDomain) && validSegments(path)
}

func isPattern(segments []string) bool { return slices.ContainsFunc(segments, standsForOthers) }

func standsForOthers(segment string) bool {
	return segment == anySegment || segment == tenantSegment || segment == agentSegment || segment == processSegment
}

// validTrustDomain: what SPIFFE allows.
func validTrustDomain(s string) bool {
	return s != "" && len(s) <= maxTrustDomain && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == ""
}

func (x *access) identityAdd(op *fsmpb.IdentityAdd) *fsmpb.Result {
	r := proto.Clone(op.GetRule()).(*fsmpb.IdentityRule)
	x.detail = r.GetId()
	if err := x.st.checkRule(r); err != nil {
		// The result is stored for retries, so rewording these errors needs a feature level.
		return &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_INVALID, Invalid: "rule: " + err.Error()}
	}
	x.detail += " as " + describeRule(r)
	if len(x.st.Identities.GetRules()) >= x.st.MaxIdentityRules() {
		return because(overQuota(), fsmpb.Reason_REASON_LIST_FULL)
	}
	if r.GetClass() == ClassAgent.String() && r.GetProcess() == "" && !strings.Contains(r.GetId(), processSegment) {
		r.Process = MainProcess
	}
	r.Number, r.CreatedAt = x.st.Identities.GetLast()+1, x.st.Time
	x.changeIdentities(func(all *fsmpb.IdentityRules) {
		at, _ := findRule(all.GetRules(), r.GetId())
		all.Rules, all.Last = slices.Insert(all.GetRules(), at, r), r.GetNumber()
	})
	return identitiesOf(&fsmpb.IdentityRules{Rules: []*fsmpb.IdentityRule{r}})
}

// describeRule tells auditors the class and the names that a rule gives. The pattern beside it shows what comes from the ID.
func describeRule(r *fsmpb.IdentityRule) string {
	given := slices.DeleteFunc([]string{r.GetTenant(), r.GetAgent(), r.GetProcess(), r.GetName()}, func(part string) bool { return part == "" })
	return strings.TrimSpace(r.GetClass() + " " + strings.Join(given, "/"))
}

// identityRemove removes a rule, which locks out the IDs that it admitted. It refuses if a pattern would still admit the ID, unless
// that very ID is blocked. Otherwise removing a provisioner's or broker's rule could turn it into an agent, which reads values.
// A block of the tenant or the agent is not enough, because operators lift it for the others that it covers.
func (x *access) identityRemove(op *fsmpb.IdentityRemove) *fsmpb.Result {
	x.detail = op.GetId()
	at, found := findRule(x.st.Identities.GetRules(), op.GetId())
	if !found {
		return because(notFound(), fsmpb.Reason_REASON_NO_RULE)
	}
	after := *x.st
	after.Identities = &fsmpb.IdentityRules{Rules: slices.Delete(slices.Clone(x.st.Identities.GetRules()), at, at+1)}
	if _, err := after.Caller(op.GetId()); err == nil && !slices.Contains(x.st.Blocked.GetSubjects(), op.GetId()) {
		return because(conflict(), fsmpb.Reason_REASON_PATTERN_FITS)
	}
	x.changeIdentities(func(all *fsmpb.IdentityRules) { all.Rules = after.Identities.GetRules() })
	return granted()
}

// identityRefused records whom a node turned away, so that operators see what to add a rule for.
func (x *access) identityRefused(op *fsmpb.IdentityRefused) *fsmpb.Result {
	x.detail, x.version = op.GetId(), op.GetCount()
	if _, err := x.st.Caller(op.GetId()); err == nil {
		return granted() // a rule came meanwhile
	}
	x.changeIdentities(func(all *fsmpb.IdentityRules) {
		newest := &fsmpb.RefusedIdentity{Id: op.GetId(), Time: x.st.Time, Count: op.GetCount()}
		if at := slices.IndexFunc(all.GetRefused(), func(r *fsmpb.RefusedIdentity) bool { return r.GetId() == op.GetId() }); at >= 0 {
			newest.Count += all.GetRefused()[at].GetCount()
			all.Refused = slices.Delete(all.GetRefused(), at, at+1)
		}
		all.Refused = slices.Insert(all.GetRefused(), 0, newest)
	})
	return granted()
}

func (x *access) identitiesGet() *fsmpb.Result { return identitiesOf(x.st.Identities) }

func identitiesOf(rules *fsmpb.IdentityRules) *fsmpb.Result {
	return fsmpb.Granted(&fsmpb.Result_Identities{Identities: rules})
}

// changeIdentities changes a copy of the rules, then forgets refused identities that are known
// now, and the oldest beyond maxRefused.
func (x *access) changeIdentities(change func(*fsmpb.IdentityRules)) {
	old := x.st.Identities
	all := &fsmpb.IdentityRules{Rules: slices.Clone(old.GetRules()), Last: old.GetLast(), Refused: slices.Clone(old.GetRefused())}
	change(all)
	x.st.Identities = all
	if len(all.GetRules()) != len(old.GetRules()) { // else all are still unknown, and strangers would cost a look at each rule
		all.Refused = slices.DeleteFunc(all.GetRefused(), func(r *fsmpb.RefusedIdentity) bool {
			_, err := x.st.Caller(r.GetId())
			return err == nil
		})
	}
	all.Refused = all.GetRefused()[:min(len(all.GetRefused()), maxRefused)]
}

func findRule(rules []*fsmpb.IdentityRule, id string) (int, bool) {
	return slices.BinarySearchFunc(rules, id, func(r *fsmpb.IdentityRule, id string) int { return strings.Compare(r.GetId(), id) })
}

func validateIdentityAdd(a *fsmpb.Access, _ string) error {
	r := a.GetIdentityAdd().GetRule()
	for _, s := range []string{r.GetClass(), r.GetTenant(), r.GetAgent(), r.GetProcess(), r.GetName()} {
		if !validText(s, maxSegment) {
			return refuse("identity rule")
		}
	}
	return validSubject(r.GetId())
}

func validateIdentityRemove(a *fsmpb.Access, _ string) error {
	return validSubject(a.GetIdentityRemove().GetId())
}

func validateIdentityRefused(a *fsmpb.Access, _ string) error {
	return validSubject(a.GetIdentityRefused().GetId())
}
