package oidc

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// personPath names a person by a verified email address in one of the issuer's domains, or else by sub.
func personPath(c claims, issuer *fsmpb.OIDCIssuer) []string {
	address, domain := oidcid.Email(c.text("email"))
	if emailVerified(c) && slices.Contains(issuer.GetSignIn().GetEmailDomains(), domain) {
		return []string{"email", address}
	}
	return []string{"sub", c.text("sub")}
}

func emailVerified(c claims) bool {
	// A private Google account keeps a company's address after its owner has left. Only the company's accounts have hd.
	if strings.TrimPrefix(c.text("iss"), "https://") == "accounts.google.com" && c.text("hd") == "" {
		return false
	}
	verified, stated := c["email_verified"]
	if !stated {
		verified = c["xms_edov"] // Microsoft Entra ID's name for it
	}
	return verified == true || verified == "true"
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
