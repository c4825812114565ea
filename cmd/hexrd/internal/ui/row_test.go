package ui

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestFilterMatchesWhatRowsShow(t *testing.T) {
	const td = "spiffe://hexr.cloud"
	for want, r := range map[string]*hexrv1.AuditRow{
		"operator ann":             {Caller: td + "/hexr/operator/ann"},
		"acme/bot refused: denied": {Caller: td + "/agent/acme/bot/main", Outcome: "denied"},
		"ann@acme.com as acme/bot": {Caller: td + "/oidc/sso/email/ann_40acme.com/agent/acme/bot/main", TakenFor: td + "/agent/acme/bot/main"},
		"ann@acme.com as provisioner acme": {
			Caller: td + "/oidc/sso/email/ann_40acme.com/provisioner/acme", TakenFor: td + "/hexr/provisioner/acme/ann_40acme.com",
		},
		"acme/bot used, not seen API.openai.com": {
			Caller: td + "/ns/prod/sa/x", TakenFor: td + "/agent/acme/bot/main", Operation: "use", Outcome: "granted", Path: "k", Detail: "via a/b GET api.openai.com:443/v1",
		},
	} {
		r.Time = timestamppb.Now()
		if !(filter{Search: want}).matches(r) || !strings.HasPrefix(want, who(r)) {
			t.Errorf("%q does not find %+v", want, accessOf(r))
		}
		for _, unseen := range []string{"main", "hexr.cloud", "_40", "prod"} {
			if (filter{Search: unseen}).matches(r) {
				t.Errorf("%q finds %+v", unseen, accessOf(r))
			}
		}
	}
}

func TestEarlierDaysAreNamed(t *testing.T) {
	now := time.Date(2030, 3, 2, 0, 30, 0, 0, time.Local)
	if today, before := clock(now, now), clock(now.Add(-time.Hour), now); today != "00:30:00" || before != "1 Mar 23:30:00" {
		t.Errorf("got %q and %q", today, before)
	}
}

func TestWhichRowsConcernASecret(t *testing.T) {
	const agents = "spiffe://hexr.cloud/agent/"
	for _, c := range []struct {
		caller, scope, outcome string
		want                   bool
	}{
		{"acme/bot/main", botScope, "granted", true},
		{"acme/bot/main", agents + "acme/*", "granted", false},
		{"other/x/main", "", "denied", true},
		{"acme/bot/writer", "", "not_found", true},
		{"acme/crew/main", "", "not_found", false},
		{"other/bot/main", "", "not_found", false},
	} {
		r := &hexrv1.AuditRow{Path: "k", Caller: agents + c.caller, Scope: c.scope, Outcome: c.outcome}
		if concerns(r, &hexrv1.SecretInfo{Path: "k", Scope: botScope}) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
