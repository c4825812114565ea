package oidc

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// personPath names a person by a trusted email address in one of the issuer's domains, or else by sub.
func personPath(c claims, issuer *fsmpb.OIDCIssuer) []string {
	address, domain := oidcid.Email(c.text("email"))
	if app := issuer.GetSignIn(); trustsEmail(c, app) && slices.Contains(app.GetEmailDomains(), domain) {
		return []string{"email", address}
	}
	return []string{"sub", c.text("sub")}
}

// Providers spell a true claim in several ways. Entra ID sometimes sends "1".
var (
	usualTrue   = []any{true, "true"}
	unusualTrue = []any{"True", "TRUE", "1", float64(1)}
)

func trustsEmail(c claims, app *fsmpb.SignIn) bool {
	// A private Google account keeps a company's address after its owner has left. Only the company's accounts have hd.
	if strings.TrimPrefix(c.text("iss"), "https://") == "accounts.google.com" && c.text("hd") == "" {
		return false
	}
	return app.GetTrustUnverifiedEmail() || emailVerified(c, usualTrue) || emailVerified(c, unusualTrue)
}

func emailVerified(c claims, spellings []any) bool {
	verified, stated := c["email_verified"]
	if !stated {
		verified = c["xms_edov"] // Microsoft Entra ID's name for it
	}
	return slices.Contains(spellings, verified)
}

// keptSubject returns the ID of a person who keeps their sub as a name, or "". Release 0.3.0 did not know the unusual spellings,
// so operators added those people by sub, and an upgrade must not lock them out.
func keptSubject(st *fsm.State, c claims, issuer *fsmpb.OIDCIssuer) string {
	if app := issuer.GetSignIn(); app == nil || app.GetTrustUnverifiedEmail() || !emailVerified(c, unusualTrue) || c.text("sub") == "" {
		return ""
	}
	id := oidcid.Person{TrustDomain: st.TrustDomain, Issuer: issuer.GetName(), Claim: "sub", Value: c.text("sub")}.ID("")
	if len(st.ClassesOf(id)) == 0 {
		return ""
	}
	return id
}

// As returns the ID that the token's holder logs in with. A person gets the first of their classes that starts with the
// wanted segments, preferably one that is not blocked. If there is none, no rule admits the result. Other callers have only one ID.
func (t Token) As(st *fsm.State, wanted string) string {
	if st.OIDCIssuerOf(t.ID).GetKind() != oidcid.People {
		return t.ID
	}
	id := t.ID
	if _, _, ok := oidcid.ParsePerson(t.ID + "/" + wanted); ok {
		id += "/" + wanted
	}
	for _, class := range st.ClassesOf(t.ID) {
		if wanted == "" || strings.HasPrefix(class+"/", wanted+"/") {
			id = t.ID + "/" + class
			if c, _ := st.Caller(id); class == wanted || !st.Blocks(c) {
				break
			}
		}
	}
	return id
}
