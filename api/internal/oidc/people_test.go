package oidc

import (
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidctest"
)

func TestOnlyVerifiedEmailNamesPerson(t *testing.T) {
	issuer := newIssuer()
	google := issuer
	google.URL = "https://accounts.google.com"
	st := trusting("people", issuer, google)
	st.Signers.Issuer("x").SignIn = &fsmpb.SignIn{EmailDomains: []string{"acme.com"}}
	for want, changes := range map[string][]set{
		"/email/kim_40acme.com": {
			{}, {"email": "Kim@ACME.com"}, {"email_verified": "true"}, {"email_verified": nil, "xms_edov": true}, {"iss": google.URL, "hd": "acme.com"},
		},
		"/sub/7": {
			{"email_verified": nil}, {"email_verified": "false"}, {"email_verified": false, "xms_edov": true}, {"email_verified": []bool{true}},
			{"email": nil}, {"email": "kim@notacme.com"}, {"email": "kim@eu.acme.com"}, {"email": "kim@other.example@acme.com"},
			{"email": "\u212aim@acme.com"}, {"email": "kim@acme.com\n"}, {"iss": google.URL},
		},
		"/sub/kim_40acme.com": {{"email": nil, "sub": "kim@acme.com"}},
		"a claim is missing":  {{"email": nil, "sub": nil}},
	} {
		for _, change := range changes {
			check(t, st, issuer.Token(oidctest.Person("kim@acme.com"), set{"sub": "7"}, change), time.Now(), want)
		}
	}
}
