package fsm_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func identityAdd(r *fsmpb.IdentityRule) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_IdentityAdd{IdentityAdd: &fsmpb.IdentityAdd{Rule: r}}}
}

func identityRemove(id string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_IdentityRemove{IdentityRemove: &fsmpb.IdentityRemove{Id: id}}}
}

// Rules of SPIRE's usual IDs, of a partner's agents, and of single workloads.
var (
	podRule     = &fsmpb.IdentityRule{Id: "spiffe://hexr.cloud/ns/{tenant}/sa/{agent}", Class: "agent"}
	partnerRule = &fsmpb.IdentityRule{Id: "spiffe://partner.example/ns/{agent}/sa/*", Class: "agent", Tenant: "partner"}
	ciRule      = &fsmpb.IdentityRule{Id: "spiffe://hexr.cloud/ns/ci/sa/deployer", Class: "provisioner", Tenant: "acme", Name: "ci"}
)

// TestIdentityRules: each SPIFFE ID gets the identity that its rule names, and an ID without a rule gets none.
func TestIdentityRules(t *testing.T) {
	b := newCluster(t)
	for _, r := range []*fsmpb.IdentityRule{
		podRule, partnerRule, ciRule,
		{Id: "spiffe://hexr.cloud/vm/{agent}/{process}", Class: "agent", Tenant: "acme"},
		{Id: "spiffe://hexr.cloud/ann", Class: "operator", Name: "ann"},
	} {
		b.One(operID, identityAdd(r), ok)
	}
	for id, want := range map[string]string{
		"spiffe://hexr.cloud/ns/acme/sa/researcher": "spiffe://hexr.cloud/agent/acme/researcher/main",
		"spiffe://hexr.cloud/ns/ci/sa/deployer":     "spiffe://hexr.cloud/hexr/provisioner/acme/ci", // the exact one wins
		"spiffe://hexr.cloud/ns/ci/sa/other":        "spiffe://hexr.cloud/agent/ci/other/main",
		"spiffe://hexr.cloud/vm/bot/worker":         "spiffe://hexr.cloud/agent/acme/bot/worker",
		"spiffe://hexr.cloud/ann":                   "spiffe://hexr.cloud/hexr/operator/ann",
		"spiffe://partner.example/ns/crawler/sa/x":  "spiffe://hexr.cloud/agent/partner/crawler/main",
		mainID: mainID,
		"spiffe://partner.example/agent/acme/bot/main": "",
		"spiffe://partner.example/ns/crawler":          "",
		"spiffe://hexr.cloud/ns/acme/sa":               "",
		"spiffe://hexr.cloud/ns/acme/sa/a/b":           "",
		"spiffe://other.example/ns/acme/sa/x":          "",
		"spiffe://hexr.cloud/hexr/node/n9/x":           "",
	} {
		c, err := b.State().Caller(id)
		if err != nil && want != "" || err == nil && c.TakenFor() != want {
			t.Errorf("%s is taken for %q, want %q: %v", id, c.TakenFor(), want, err)
		}
	}
}

// TestReservedForms: no rule changes what hexrd's own forms mean, also not one that would
// match them.
func TestReservedForms(t *testing.T) {
	b := newCluster(t)
	b.One(operID, identityAdd(&fsmpb.IdentityRule{Id: "spiffe://hexr.cloud/{tenant}/{agent}/*", Class: "agent"}), ok)
	for _, id := range []string{"spiffe://hexr.cloud/hexr/admin/ann", "spiffe://hexr.cloud/agent/acme/bot"} {
		if c, err := b.State().Caller(id); err == nil {
			t.Errorf("%s is taken for %s", id, c.TakenFor())
		}
	}
	if c, err := b.State().Caller("spiffe://hexr.cloud/acme/bot/7"); err != nil || c.Agent != "bot" {
		t.Error(c, err)
	}
}

// TestRefusedIdentityRules: each says what to do instead, and the log refuses it too.
func TestRefusedIdentityRules(t *testing.T) {
	b := newCluster(t)
	b.One(operID, identityAdd(podRule), ok)
	b.One(operID, identityAdd(ciRule), ok)
	for name, r := range map[string]*fsmpb.IdentityRule{
		"the same again":            podRule,
		"an ID with two meanings":   {Id: ciRule.Id, Class: "agent", Tenant: "acme", Agent: "ci"},
		"overlap":                   {Id: "spiffe://hexr.cloud/{tenant}/x/sa/{agent}", Class: "agent"},
		"overlap of wildcards":      {Id: "spiffe://hexr.cloud/ns/*/sa/*", Class: "agent", Tenant: "t", Agent: "a"},
		"a node":                    {Id: "spiffe://hexr.cloud/ns/hexr/sa/n1", Class: "node", Name: "n1"},
		"an agent's form":           {Id: "spiffe://hexr.cloud/agent/{tenant}/{agent}", Class: "agent"},
		"an operator's form":        {Id: "spiffe://hexr.cloud/hexr/operator/eve", Class: "agent", Tenant: "t", Agent: "a"},
		"operators by pattern":      {Id: "spiffe://hexr.cloud/admins/*", Class: "operator", Name: "admin"},
		"a foreign operator":        {Id: "spiffe://partner.example/ann", Class: "operator", Name: "ann"},
		"a tenant that they choose": {Id: "spiffe://partner.example/ns/{tenant}/sa/{agent}", Class: "agent"},
		"no tenant":                 {Id: "spiffe://hexr.cloud/vm/{agent}", Class: "agent"},
		"the tenant twice":          {Id: "spiffe://hexr.cloud/vm/{tenant}/{agent}", Class: "agent", Tenant: "acme"},
		"a part that it lacks":      {Id: "spiffe://hexr.cloud/ann", Class: "operator", Name: "ann", Tenant: "acme"},
		"a bad agent":               {Id: "spiffe://hexr.cloud/x", Class: "agent", Tenant: "acme", Agent: "a/b"},
	} {
		if got := b.Do(b.Access(operID, identityAdd(r)))[0].GetOutcome(); got == ok {
			t.Errorf("%s: the log takes it", name)
		}
	}
	b.One(mainID, identityAdd(partnerRule), no)
	b.One(provID, identityAdd(partnerRule), no)
}

// TestMappedAgents: one reads what its agent may and no more, the audit has both of its names,
// and it is nobody once its rule is gone. A block of either name shuts it out.
func TestMappedAgents(t *testing.T) {
	b := newCluster(t)
	const pod, other = "spiffe://hexr.cloud/ns/acme/sa/bot", "spiffe://hexr.cloud/ns/evil/sa/bot"
	b.One(provID, put("k", agentScope, "v"), ok)
	b.One(pod, get("k", "", 0), no)
	b.One(operID, identityAdd(podRule), ok)
	b.One(pod, get("k", "", 0), ok)
	b.One(other, get("k", "", 0), none)
	b.One(other, get("k", agentScope, 0), no)
	block := func(subject string) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: subject}}}
	}
	for _, subject := range []string{pod, mainID, "agent/acme/bot"} {
		b.One(operID, block(subject), ok)
		b.One(pod, get("k", "", 0), fsmpb.Outcome_OUTCOME_BLOCKED)
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Unblock{Unblock: &fsmpb.Unblock{Subject: subject}}}, ok)
	}
	lease := b.One(pod, begin("k", agentScope, time.Hour), no) // it is the provisioner's
	if lease.GetRotation() != nil {
		t.Error("it has a lease")
	}
	b.One(operID, identityRemove(podRule.Id), ok)
	b.One(operID, identityRemove(podRule.Id), none)
	b.One(pod, get("k", "", 0), no)
	if _, err := b.State().Caller(pod); !errors.Is(err, fsm.ErrCaller) {
		t.Error(err)
	}
}

// TestRemovedRuleMakesNoAgent: an operator who takes a provisioner's rule away wants it out. The pattern that its ID fits
// must not admit it again, as an agent that reads values.
func TestRemovedRuleMakesNoAgent(t *testing.T) {
	b := newCluster(t)
	const pod = "spiffe://hexr.cloud/ns/acme/sa/deployer"
	b.One(provID, put("k", tenantScope, "v"), ok)
	b.One(operID, identityAdd(podRule), ok)
	b.One(operID, identityAdd(&fsmpb.IdentityRule{Id: pod, Class: "provisioner", Tenant: "acme", Name: "deployer"}), ok)
	removal := b.Do(b.Access(operID, identityRemove(pod)))[0]
	b.One(pod, get("k", "", 0), no)
	b.Want(removal, clash)
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: "agent/acme"}}}, ok)
	b.One(operID, identityRemove(pod), clash) // that block ends when the tenant goes back to work
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: pod}}}, ok)
	b.One(operID, identityRemove(pod), ok)
	b.One(pod, get("k", "", 0), blocked)
}

// BenchmarkRules is what a person's get and a stranger's refusal cost the state machine, beside many rules.
func BenchmarkRules(b *testing.B) {
	for _, rules := range []int{1000, 4000} {
		c := loginCluster(b)
		c.One(operID, raise(4, 2), ok)
		c.One(nodeID, peopleAdd("acme.com"), ok)
		c.One(provID, put("k", agentScope, "v"), ok)
		person := func(i int) string { return fmt.Sprintf("spiffe://hexr.cloud/oidc/x/sub/%d/agent/acme/bot/main", i) }
		for i := range rules - len(c.State().Identities.GetRules()) {
			c.admit(&fsmpb.IdentityRule{Id: person(i), Class: "agent", Tenant: "acme", Agent: "bot", Process: "main"}, ok)
		}
		b.Run(fmt.Sprint("get/", rules), func(b *testing.B) {
			for b.Loop() {
				c.One(person(500), get("k", "", 0), ok)
			}
		})
		b.Run(fmt.Sprint("stranger/", rules), func(b *testing.B) {
			for id := person(rules); b.Loop(); {
				if _, err := c.State().Caller(id); err == nil {
					b.Fatal("a stranger is admitted")
				}
			}
		})
	}
}
