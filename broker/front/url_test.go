package front

import (
	"net/http"
	"net/http/httptest"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestURLRulesWithoutALead(t *testing.T) {
	const gemini, other = "generativelanguage.googleapis.com", "api.other.com"
	rules := urlRules{
		"HEADER": {Targets: []*hexrv1.Target{{Host: other, Place: hexrv1.Place_BEARER}}},
		"QUERY":  {Targets: []*hexrv1.Target{{Host: other, Place: hexrv1.Place_QUERY, Name: "k"}, {Host: "b.test", Place: hexrv1.Place_BEARER}}},
		"BOT":    {Targets: []*hexrv1.Target{{Host: other, Place: hexrv1.Place_PATH, Before: "bot"}}},
		"GEMINI": {Targets: []*hexrv1.Target{{Host: gemini, Place: hexrv1.Place_HEADER, Name: "x-goog-api-key"}}},
		"STRIPE": {Targets: []*hexrv1.Target{{Host: "api.stripe.com", Place: hexrv1.Place_BEARER}}},
		"ANY":    {Guessable: true},
	}
	for url, accepted := range map[string]bool{
		other + "/?x=hexr~HEADER": false, other + "/hexr~HEADER": false, "u:hexr~HEADER@" + other: false, other + "/?x=hexr~HEADER~~": false,
		other + "/?x=hexr~HEADER~~tag": true, other + "/?x=hexr~ANY": true, other + "/?x=hexr~UNKNOWN": false,
		other + "/?k=hexr%7EQUERY": true, other + "/?x=hexr~QUERY": false, "b.test/?k=hexr~QUERY": false,
		other + "/bothexr~BOT/getMe": true, other + "/?x=hexr~BOT": false,
		gemini + "/?key=hexr~GEMINI": true, gemini + "/?x=hexr~GEMINI": false, gemini + "/?key=hexr~HEADER": false,
		"hexr~STRIPE:@api.stripe.com": true, "api.stripe.com/?x=hexr~STRIPE": false,
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+url, nil)
		if password, _ := r.URL.User.Password(); r.URL.User != nil {
			r.SetBasicAuth(r.URL.User.Username(), password)
		}
		for _, via := range []entrance{viaProxy, viaBaseURL} {
			if err := rules.check(r, r.URL.Host+":443", via); (err == nil) != accepted {
				t.Errorf("%s via %d: %v", url, via, err)
			}
		}
	}
}
