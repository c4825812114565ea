package targets

import (
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/keyprefix"
)

const (
	private = "Q7private0123456789X" // 20 characters
	hook    = "--to https://hooks.acme.io/T1/B2 --path {}"
)

func commented(t testing.TB, line string) *hexrv1.Binding {
	b, err := FromComment(line)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestLeadHasOnlyThePublicPrefix(t *testing.T) {
	const key = "--to https://eu.acme.io --lead"
	for _, c := range []struct{ flags, public, rest string }{
		{key, "", private}, {key, "hf_", private}, {key, "AIza", private}, {key, "e2b_", private},
		{key, "sk-ant-api03-", "more-" + private}, {key, "a_b_c_eu_", "eu_" + private}, {key, "key_EU_", private},
		{key, "sk-", "proj-" + private[1:]}, {key, "", "hf_short"}, {key, "xoxb-", "1234-" + private},
		{key, "", "abcdef12-abcd-4bcd-abcd-0123456789ab"}, {key, "", "42:" + private},
		{key, "", "correct-horse-battery-staple-orbit-lantern"}, {key, "", "correct_h0rse_Battery7_STAPLE_orbit_2024!"},
		{key, "", "my-VeryLongPasswordForProduction1"}, {key, "", "eu-correcthorsebatterystaple"},
		{key, "hf_", "abcDefghiJklmnopQrstuvwxyzAbcdefgh"}, {key, "xai-", "horse-battery-staple-orbit-lantern"},
		{key, "sk-lf-", "1b9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed"},
		{"--to https://api.telegram.org --path bot{}", "42:", private},
		{hook, "https://hooks.acme.io/T1/B2/", private}, {hook, "", private},
	} {
		value := c.public + c.rest
		first, err := ForValue(value, commented(t, c.flags), nil)
		if lead := first.GetLead(); err != nil || !strings.HasPrefix(lead, c.public) || len(lead) != len(c.public)+32 || !IsPlaceholder(lead+"hexr~a") {
			t.Errorf("%s has the lead %q: %v", value, lead, err)
		}
		if Lead(value, first, first) != first.GetLead() || Lead(value, first, nil) == first.GetLead() {
			t.Errorf("%s: the lead must be stable for one secret, and differ for another", value)
		}
	}
	if b, _ := ForValue("hf_"+private, commented(t, "--to https://acme.io"), nil); b.GetLead() != "" {
		t.Error("a binding got a lead that nobody asked for")
	}
}

func TestDefaultLead(t *testing.T) {
	for flags, want := range map[string]bool{
		"--to https://acme.io": false, "--to https://acme.io --query key": true, "--to https://slack.com/api/chat.postMessage": true,
	} {
		b := commented(t, flags)
		if lead := withDefaultLead("xoxb-"+private, b, nil).GetLead(); strings.HasPrefix(lead, "xoxb-") != want {
			t.Errorf("%s gives the lead %q", flags, lead)
		}
		b.Exchange = &hexrv1.Exchange{}
		if lead := withDefaultLead("xoxb-"+private, b, nil).GetLead(); (len(lead) == 32) != want {
			t.Errorf("%s with an exchange gives the lead %q", flags, lead)
		}
	}
}

func TestWebhookMustMatchItsTarget(t *testing.T) {
	for _, url := range []string{
		"https://hooks.acme.io/T1/B3/%", "https://other.io/T1/B2/%", "https://hooks.acme.io:8443/T1/B2/%", "http://hooks.acme.io/T1/B2/%",
		"https://hooks.acme.io/T1/B2/%/slack", "https://hooks.acme.io/T1/B2/%?wait=true", "https://u:%@hooks.acme.io/T1/B2/%",
		"https://hooks.acme.io/T1/B2/too-short", "https://hooks.acme.io/T1/B2",
	} {
		if _, err := ForValue(strings.ReplaceAll(url, "%", private), commented(t, hook), nil); err == nil || strings.Contains(err.Error(), private) {
			t.Errorf("%s gives %v", url, err)
		}
	}
}

func TestPathAndBearerFlags(t *testing.T) {
	if got := Text(commented(t, "--to https://a.io --to https://a.io/file --path '/bot{}'"), " "); got != "https://a.io/bot{} https://a.io/file/bot{}" {
		t.Errorf("got %s", got)
	}
	if !commented(t, "--to https://a.io --header 'apikey: {}' --also-bearer").GetTargets()[0].GetAlsoBearer() {
		t.Error("--also-bearer is ignored")
	}
	for _, more := range []string{"--path canary", "--path a/b{}", "--path {}x", "--path {} --query k", "--also-bearer", "--lead=canary"} {
		if _, err := FromComment("--to https://a.io " + more); err == nil || strings.Contains(err.Error(), "canary") {
			t.Errorf("%s gives %v", more, err)
		}
	}
}

func FuzzLead(f *testing.F) {
	b := commented(f, hook)
	f.Add("https://hooks.acme.io/T1/B2/" + private)
	f.Add("sk-acme-" + private)
	f.Fuzz(func(t *testing.T, value string) {
		if p := keyprefix.Public(value, b.GetTargets()...); !strings.HasPrefix(value, p) || p != "" && len(value)-len(p) < keyprefix.MinSecret {
			t.Fatalf("the prefix is %q", p)
		}
	})
}
