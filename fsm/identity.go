package fsm

import (
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// The wildcards in a rule's pattern. * matches any one segment. The others also capture it as the tenant, agent or process.
const (
	anySegment     = "*"
	tenantSegment  = "{tenant}"
	agentSegment   = "{agent}"
	processSegment = "{process}"
)

// ruleClasses are the classes that a rule can give: never node or keysync.
var ruleClasses = map[string]Class{
	"agent": ClassAgent, "provisioner": ClassProvisioner, "operator": ClassOperator, "auditor": ClassAuditor,
	"broker": ClassBroker, "scraper": ClassScraper, "witness": ClassWitness, "backup": ClassBackup,
}

// Caller maps a SPIFFE ID to a caller. It tries hexrd's own ID forms, then a rule for exactly this ID, then the one pattern that
// matches. It returns ErrCaller if none applies.
func (st *State) Caller(id string) (Caller, error) {
	c, err := st.parseCaller(id)
	if err == nil || reserved(id, st.TrustDomain) || len(id) > MaxID {
		return c, err
	}
	rules := st.Identities.GetRules()
	if at, found := findRule(rules, id); found {
		rules = rules[at : at+1]
	} else {
		rules = patternsFor(id, rules)
	}
	for _, r := range rules {
		if c, fits := takenFor(id, r); fits && st.checkIssuerRule(id, r) == nil {
			c.TrustDomain = st.TrustDomain
			return c, nil
		}
	}
	return Caller{}, ErrCaller
}

// parseCaller is ParseCaller for the classes of the cluster's feature level.
func (st *State) parseCaller(id string) (Caller, error) {
	c, err := ParseCaller(id, st.TrustDomain)
	if st.Level < c.Class.Level() {
		return Caller{}, ErrCaller
	}
	return c, err
}

// Trusts reports whether callers of a trust domain can be known at all: it is the cluster's
// own, or a rule names it.
func (st *State) Trusts(trustDomain string) bool {
	rules, prefix := st.Identities.GetRules(), scheme+trustDomain+"/"
	first, _ := findRule(rules, prefix)
	return trustDomain == st.TrustDomain || first < len(rules) && strings.HasPrefix(rules[first].GetId(), prefix)
}

// patternsFor returns the patterns that may match an ID: those that equal it up to their first wildcard. Rules are sorted, so a binary
// search finds them, and an access need not look at them all.
func patternsFor(id string, rules []*fsmpb.IdentityRule) (found []*fsmpb.IdentityRule) {
	for at := range len(id) {
		if id[at] != '/' {
			continue
		}
		for _, other := range []string{"*", "{"} {
			same := id[:at+1] + other
			for i, _ := findRule(rules, same); i < len(rules) && strings.HasPrefix(rules[i].GetId(), same); i++ {
				found = append(found, rules[i])
			}
		}
	}
	return found
}

// takenFor matches an ID against a rule, segment by segment, and returns the caller that the rule maps it to.
func takenFor(id string, r *fsmpb.IdentityRule) (Caller, bool) {
	c := Caller{
		ID: id, Class: ruleClasses[r.GetClass()], Rule: r.GetNumber(),
		Tenant: r.GetTenant(), Agent: r.GetAgent(), Process: r.GetProcess(), Name: r.GetName(),
	}
	if c.Class == ClassAuditor && c.Tenant != "" {
		c.Class = ClassTenantAuditor
	}
	rest, more := id, true
	for wanted := range strings.SplitSeq(r.GetId(), "/") {
		if !more {
			return Caller{}, false
		}
		var segment string
		segment, rest, more = strings.Cut(rest, "/")
		switch wanted {
		case segment, anySegment:
		case tenantSegment:
			c.Tenant = segment
		case agentSegment:
			c.Agent = segment
		case processSegment:
			c.Process = segment
		default:
			return Caller{}, false
		}
	}
	named := c.Class != ClassAgent || validSegment(c.Tenant) && validSegment(c.Agent) && validSegment(c.Process)
	return c, !more && named
}

// reserved reports whether an ID is under agent/ or hexr/ in the cluster's trust domain. Identity rules never apply to such IDs.
func reserved(id, trustDomain string) bool {
	path, own := strings.CutPrefix(id, scheme+trustDomain+"/")
	first, _, _ := strings.Cut(path, "/")
	return own && (first == "agent" || first == "hexr")
}
