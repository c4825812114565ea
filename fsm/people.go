package fsm

import (
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

const maxEmailDomains = 16

// checkPersonRule admits a person's ID only by an exact rule, and only as the class that the ID ends with. A pattern would let
// a person invent IDs, and so escape a block.
func (st *State) checkPersonRule(id string, r *fsmpb.IdentityRule) error {
	_, class, ok := oidcid.ParsePerson(id)
	matches := ok && r.GetId() == id && class == path.Join(r.GetClass(), r.GetTenant(), r.GetAgent(), r.GetProcess())
	switch {
	case st.Level < 4 && (!matches || r.GetClass() == ClassAgent.String()):
		return errors.New("a person can only be an operator, an auditor or a provisioner: use `hexrd user add`")
	case !matches:
		return errors.New("a person's rule needs a whole ID that ends with the rule's class and names: use `hexrd user add`")
	}
	return nil
}

// ClassesOf returns the classes that rules give a person, such as provisioner/TENANT. id is the person's ID without a class.
// They are sorted, but an agent's roles come last, so that getting a role never changes the class that a person has by default.
func (st *State) ClassesOf(id string) []string {
	var classes, roles []string
	rules := st.Identities.GetRules()
	first, _ := findRule(rules, id+"/")
	for _, r := range rules[first:] {
		class, theirs := strings.CutPrefix(r.GetId(), id+"/")
		if !theirs {
			break
		}
		switch {
		case st.checkPersonRule(r.GetId(), r) != nil:
		case r.GetClass() == ClassAgent.String():
			roles = append(roles, class)
		default:
			classes = append(classes, class)
		}
	}
	return append(classes, roles...)
}

// validSignIn requires the field sign_in for the kind people, which is what keeps that kind out of the log below level 2.
func validSignIn(issuer *fsmpb.OIDCIssuer) error {
	s := issuer.GetSignIn()
	isNoDomain := func(text string) bool {
		_, domain := oidcid.Email("a@" + text)
		return !validWord(text) || domain != text
	}
	switch {
	case (s != nil) != (issuer.GetKind() == oidcid.People):
		return refuse("--kind: only the kind people has --email-domain, --redirect-url and --public-client-secret")
	case s == nil:
		return nil
	case len(s.GetEmailDomains()) > maxEmailDomains, slices.ContainsFunc(s.GetEmailDomains(), isNoDomain):
		return refuse("--email-domain: give up to 16 domains such as acme.com, without wildcards")
	case s.GetTrustUnverifiedEmail() && len(s.GetEmailDomains()) == 0:
		return refuse("--trust-unverified-email: name the domains to trust with --email-domain")
	case !validText(s.GetClientSecret(), maxText), !validText(s.GetRedirectUrl(), maxText):
		return refuse("--redirect-url, --public-client-secret: use up to 256 characters")
	}
	return require(strings.HasPrefix(issuer.GetKeySets()[0].GetUrl(), "https://"), "--issuer: people sign in at an https:// URL")
}
