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
			{"email_verified": "True"}, {"email_verified": 1}, {"email_verified": nil, "xms_edov": "1"},
		},
		"/sub/7": {
			{"email_verified": nil}, {"email_verified": "false"}, {"email_verified": false, "xms_edov": true}, {"email_verified": []bool{true}},
			{"email_verified": "0"}, {"email_verified": 0}, {"email_verified": ""}, {"email_verified": set{}},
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

func TestTrustedEmailStaysInItsDomains(t *testing.T) {
	issuer := newIssuer()
	google := issuer
	google.URL = "https://accounts.google.com"
	st := trusting("people", issuer, google)
	st.Signers.Issuer("x").SignIn = &fsmpb.SignIn{EmailDomains: []string{"acme.com"}, TrustUnverifiedEmail: true}
	for want, changes := range map[string][]set{
		"/email/kim_40acme.com": {{}, {"email_verified": false}},
		"/sub/7":                {{"email": nil}, {"email": "kim@eu.acme.com"}, {"iss": google.URL}},
	} {
		for _, change := range changes {
			check(t, st, issuer.Token(set{"sub": "7", "email": "kim@acme.com"}, change), time.Now(), want)
		}
	}
}

func TestUpgradeLocksNoSubjectOut(t *testing.T) {
	issuer, app := newIssuer(), &fsmpb.SignIn{EmailDomains: []string{"acme.com"}}
	st, kim := trusting("people", issuer), set{"sub": "7", "email": "kim@acme.com", "xms_edov": "1"}
	st.Signers.Issuer("x").SignIn = app
	st.Identities = &fsmpb.IdentityRules{Rules: []*fsmpb.IdentityRule{{Id: "spiffe://test.example/oidc/x/sub/7/operator", Class: "operator"}}}
	check(t, st, issuer.Token(kim), time.Now(), "/sub/7")
	check(t, st, issuer.Token(kim, set{"xms_edov": true}), time.Now(), "/email/kim_40acme.com")
	app.TrustUnverifiedEmail = true
	check(t, st, issuer.Token(kim), time.Now(), "/email/kim_40acme.com")
}

func TestSeveralAudiencesNeedOurClientAsAzp(t *testing.T) {
	issuer, both := newIssuer(), []string{"project", audience}
	for _, c := range []struct {
		kind   string
		claims set
		want   string
	}{
		{"people", set{"aud": both, "azp": audience}, "/sub/7"},
		{"people", set{"aud": both}, "wrong audience"},
		{"people", set{"aud": both, "azp": "project"}, "wrong audience"},
		{"people", set{"aud": []string{"project", "account"}, "azp": audience}, "wrong audience"},
		{"generic", set{"aud": both, "azp": audience}, "wrong audience"},
	} {
		check(t, trusting(c.kind, issuer), issuer.Token(set{"sub": "7"}, c.claims), time.Now(), c.want)
	}
}
