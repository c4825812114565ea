package fsm_test

import (
	"slices"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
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

func TestPersonIsNeverAgentOrBroker(t *testing.T) {
	b := loginCluster(t)
	b.One(operID, raise(2, 2), ok)
	rules := []*fsmpb.IdentityRule{
		{Id: "spiffe://hexr.cloud/oidc/x/email/{agent}/*", Class: "agent", Tenant: "acme"},
		{Id: annID, Class: "operator", Name: "ann"},
		{Id: annID + "/agent/acme", Class: "agent", Tenant: "acme", Agent: "bot"},
		{Id: annID + "/broker/acme", Class: "broker", Tenant: "acme", Name: "ann"},
		{Id: annID + "/auditor/acme", Class: "auditor", Name: "ann"},
		{Id: annID + "/provisioner/other", Class: "agent", Tenant: "other", Agent: "bot"},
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
		for _, id := range []string{r.GetId(), annID + "/operator"} {
			if c, err := b.State().Caller(id); err == nil {
				t.Errorf("%s is %s", id, c.TakenFor())
			}
		}
		b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_IdentityRemove{IdentityRemove: &fsmpb.IdentityRemove{Id: r.GetId()}}}, ok)
		b.admit(r, fsmpb.Outcome_OUTCOME_INVALID)
	}
}
