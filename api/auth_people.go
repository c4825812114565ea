package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/shell"
)

// ListSignInProviders answers anybody, so it returns only what a browser sign-in needs.
func (s *authService) ListSignInProviders(context.Context, *hexrv1.ListSignInProvidersRequest) (*hexrv1.ListSignInProvidersResponse, error) {
	if ready, _ := s.replica.Healthy(); !ready {
		return nil, refusal.NoLeader
	}
	resp := &hexrv1.ListSignInProvidersResponse{}
	for _, i := range s.replica.state().Signers.GetIssuers() {
		if app := i.GetSignIn(); app != nil {
			resp.Providers = append(resp.Providers, &hexrv1.SignInProvider{
				Name: i.GetName(), Url: i.GetKeySets()[0].GetUrl(), ClientId: i.GetAudience(), ClientSecret: app.GetClientSecret(), RedirectUrl: app.GetRedirectUrl(),
			})
		}
	}
	return resp, nil
}

// classesOf returns all classes of the person who has this ID, or nil if it is not a person's.
func classesOf(id string, st *fsm.State) []string {
	if p, _, ok := oidcid.ParsePerson(id); ok {
		return st.ClassesOf(p.ID(""))
	}
	return nil
}

// errOldRemoval stops `hexrd user remove` of 0.10.0. It does not see a person's roles, so it would leave them and report success.
var errOldRemoval = refusal.UpgradeNeeded.With("this person can also run agents, which your hexrd is too old to see: upgrade it, and repeat the command")

// wouldKeepRoles reports whether id is one of a person's other classes, and that person also has an agent's role.
func wouldKeepRoles(id string, st *fsm.State) bool {
	_, class, _ := oidcid.ParsePerson(id)
	return !oidcid.IsRole(class) && slices.ContainsFunc(classesOf(id, st), oidcid.IsRole)
}

func howToAdmitPerson(id string, st *fsm.State) string {
	p, class, ok := oidcid.ParsePerson(id)
	if !ok {
		return "this issuer is for people; see `hexrd user add --help`"
	}
	flag := strings.Replace(cmp.Or(class, "provisioner/TENANT"), "/", " ", 1)
	if class == "auditor" {
		flag = "auditor-all"
	}
	advice := "ask an operator to run `hexrd user add " + shell.Quote(hexrv1.Printable(p.String())) + " --" + flag + " --provider " + p.Issuer + "`"
	switch {
	case p.Claim != "sub" || class != "":
		return advice
	case st.OIDCIssuerOf(id).GetSignIn().GetTrustUnverifiedEmail():
		return "the provider sent no email address of an account in its --email-domain, so " + advice
	}
	return "the provider sent no verified email address in its --email-domain. If you have an address there, an administrator can verify it " +
		"at the provider, or see --trust-unverified-email in `hexrd oidc add --help`. Otherwise, " + advice
}
