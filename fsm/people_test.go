package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

const annID = "spiffe://hexr.cloud/oidc/x/email/ann_40acme.com"

func peopleAdd(domains ...string) *fsmpb.Access {
	a := oidcAdd("x", "people", "", true, issuerURL)
	a.GetOidcAdd().Issuer.SignIn = &fsmpb.SignIn{EmailDomains: domains}
	return a
}

func TestIssuerForPeople(t *testing.T) {
	b := loginCluster(t)
	refuses := func(what string, a *fsmpb.Access) {
		if b.State().Validate(b.Access(nodeID, a)) == nil {
			t.Errorf("%s may enter the log", what)
		}
	}
	refuses("the kind at level 1", peopleAdd())
	refuses("the kind without its field", oidcAdd("x", "people", "", true, issuerURL))
	b.One(operID, raise(2, 2), ok)
	for _, domain := range []string{"", "*.acme.com", "Acme.com", "ann@acme.com"} {
		refuses("the domain "+domain, peopleAdd(domain))
	}
	b.One(nodeID, peopleAdd("acme.com", "sold.example"), ok)
	before := b.State().Signers.Issuer("x").GetNumber()
	if b.One(nodeID, peopleAdd("acme.com"), ok); b.State().Signers.Has([]uint64{before}) {
		t.Error("logins outlive their email domain")
	}

	trusting := func(domains ...string) *fsmpb.Access {
		a := peopleAdd(domains...)
		a.GetOidcAdd().Issuer.SignIn.TrustUnverifiedEmail = true
		return a
	}
	refuses("trust in unverified addresses at level 2", trusting("acme.com"))
	b.One(operID, raise(3, 2), ok)
	refuses("trust without a domain", trusting())
	b.One(nodeID, trusting("acme.com"), ok)
	before = b.State().Signers.Issuer("x").GetNumber()
	if b.One(nodeID, peopleAdd("acme.com"), ok); b.State().Signers.Has([]uint64{before}) {
		t.Error("logins outlive the trust in their addresses")
	}
}

func TestPersonHasOnlyTheClassThatTheirIDNames(t *testing.T) {
	for _, level := range []uint32{2, 3, 4} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) { testBadPersonRules(t, level) })
	}
}

func testBadPersonRules(t *testing.T, level uint32) {
	b := loginCluster(t)
	b.One(operID, raise(level, 2), ok)
	rules := []*fsmpb.IdentityRule{
		{Id: "spiffe://hexr.cloud/oidc/x/email/{agent}/*", Class: "agent", Tenant: "acme"},
		{Id: annID, Class: "operator", Name: "ann"},
		{Id: annID + "/agent/acme", Class: "agent", Tenant: "acme", Agent: "bot"},
		{Id: annID + "/broker/acme", Class: "broker", Tenant: "acme", Name: "ann"},
		{Id: annID + "/auditor/acme", Class: "auditor", Name: "ann"},
		{Id: annID + "/provisioner/other", Class: "agent", Tenant: "other", Agent: "bot"},
		{Id: annID + "/agent/acme/bot/main", Class: "agent", Tenant: "acme", Agent: "payroll"},
		{Id: annID + "/agent/acme/bot/reader", Class: "agent", Tenant: "acme", Agent: "bot", Process: "writer"},
		{Id: annID + "/agent/acme/bot/writer", Class: "agent", Tenant: "other", Agent: "bot", Process: "writer"},
		{Id: annID + "/agent/acme/bot/boss", Class: "provisioner", Tenant: "acme", Name: "ann"},
		{Id: annID + "/agent/acme/shop/{process}", Class: "agent", Tenant: "acme", Agent: "shop"},
		{Id: "spiffe://hexr.cloud/oidc/x/email/*/agent/acme/all/main", Class: "agent", Tenant: "acme", Agent: "all", Process: "main"},
	}
	for _, r := range rules { // they are older than the issuer
		b.admit(r, ok)
	}
	b.One(nodeID, peopleAdd("acme.com"), ok)
	b.admit(&fsmpb.IdentityRule{Id: annID + "/provisioner/acme", Class: "provisioner", Tenant: "acme", Name: "ann"}, ok)
	b.admit(&fsmpb.IdentityRule{Id: annID + ".au/operator", Class: "operator", Name: "other"}, ok)
	if got := b.State().ClassesOf(annID); !slices.Equal(got, []string{"provisioner/acme"}) {
		t.Errorf("her classes are %v", got)
	}
	for _, r := range rules {
		for _, id := range []string{r.GetId(), annID + "/operator", annID + "/agent/acme/shop/main", annID + "/agent/acme/all/main"} {
			if c, err := b.State().Caller(id); err == nil {
				t.Errorf("%s is %s", id, c.TakenFor())
			}
		}
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_IdentityRemove{IdentityRemove: &fsmpb.IdentityRemove{Id: r.GetId()}}}, ok)
		b.admit(r, fsmpb.Outcome_OUTCOME_INVALID)
	}
}

func TestPersonIsAnAgentFromLevel4(t *testing.T) {
	const annAsBot = annID + "/agent/acme/bot/main"
	role := &fsmpb.IdentityRule{Id: annAsBot, Class: "agent", Tenant: "acme", Agent: "bot", Process: "main"}
	b := loginCluster(t)
	b.One(operID, raise(3, 2), ok)
	b.One(nodeID, peopleAdd("acme.com"), ok)
	const wordsOfLevel3 = "rule: a person can only be an operator, an auditor or a provisioner: use `hexrd user add`"
	if r := b.One(operID, identityAdd(role), fsmpb.Outcome_OUTCOME_INVALID); r.GetInvalid() != wordsOfLevel3 {
		t.Errorf("at level 3: %s", r.GetInvalid())
	}

	b.One(operID, raise(4, 2), ok)
	b.admit(role, ok)
	b.admit(&fsmpb.IdentityRule{Id: annID + "/provisioner/acme", Class: "provisioner", Tenant: "acme", Name: "ann"}, ok)
	if got := b.State().ClassesOf(annID); !slices.Equal(got, []string{"provisioner/acme", "agent/acme/bot/main"}) {
		t.Errorf("her classes are %v", got)
	}
	b.One(provID, put("k", agentScope, "v"), ok)
	b.One(annAsBot, get("k", "", 0), ok)
	if row := b.Machine.(*fsmtest.Model).Last; row.Caller != annAsBot || row.TakenFor != mainID {
		t.Errorf("the audit row names %s as %s", row.Caller, row.TakenFor)
	}
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: "agent/acme/bot"}}}, ok)
	b.One(annAsBot, get("k", "", 0), blocked)
}
