package front

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/wire"
)

func TestDropRepeatedKey(t *testing.T) {
	const form = "application/x-www-form-urlencoded; charset=utf-8"
	large := "token=hexr~a&text=" + strings.Repeat("a", maxForm)
	for _, c := range []struct{ host, kind, body, want string }{
		{"slack.com", form, "token=hexr~a", ""},
		{"slack.com", form, "b=%zz&token=xoxb-hexr%7Ea&text=hexr~a", "b=%zz&text=hexr~a"},
		{"slack.com", form, "token=another", "token=another"},
		{"slack.com", form, large, large},
		{"slack.com", "text/plain", "token=hexr~a", "token=hexr~a"},
		{"api.stripe.com", form, "token=hexr~a", "token=hexr~a"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(c.body))
		r.Header.Set("Content-Type", c.kind)
		err := dropRepeatedKey(r, c.host)
		if got, _ := io.ReadAll(r.Body); err != nil || string(got) != c.want || r.ContentLength != int64(len(got)) {
			t.Errorf("%.50s to %s became %.50s of length %d: %v", c.body, c.host, got, r.ContentLength, err)
		}
	}
}

func TestMoveKeyToHeader(t *testing.T) {
	const tavily, plain = "api.tavily.com", `{"api_key": "hexr~a"}`
	for _, c := range []struct{ host, authorization, body, edited, secrets string }{
		{tavily, "", `{"n": 12345678901234567890, "api_key": "tvly-hexr~a~~role"}`, `{"n":12345678901234567890}`, "a//role"},
		{tavily, "Bearer hexr~a", plain, `{}`, "a"},
		{tavily, "Bearer hexr~b", plain, `{}`, "a b"},
		{tavily, "Bearer own", plain, "", ""},
		{tavily, "", `{"api_key": "own", "query": "hexr~a"}`, "", ""},
		{tavily, "", `{"query": ` + plain + `}`, "", ""},
		{tavily, "", `{"api_key": "hexr~a"`, "", ""},
		{tavily, "", `null`, "", ""},
		{tavily, "", plain + strings.Repeat(" ", maxForm), "", ""},
		{"api.stripe.com", "", plain, "", ""},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(c.body))
		r.Header.Set("Content-Type", "application/json")
		if c.authorization != "" {
			r.Header.Set("Authorization", c.authorization)
		}
		err := moveKeyToHeader(r, c.host)
		if got, _ := io.ReadAll(r.Body); err != nil || string(got) != cmp.Or(c.edited, c.body) || r.ContentLength != int64(len(got)) {
			t.Errorf("%.50s to %s became %.50s of length %d: %v", c.body, c.host, got, r.ContentLength, err)
		}
		if got := strings.Join(wire.SecretsOf(r), " "); got != c.secrets {
			t.Errorf("%.50s to %s names %q, want %q", c.body, c.host, got, c.secrets)
		}
	}
}

func TestKeyInBodyKeepsItsLead(t *testing.T) {
	const firstLead = "0123456789abcdef0123456789abcdef"
	if got, _ := cutPlaceholder([]byte(`{"k": "tvly-`+firstLead+`hexr~a"}`), "k"); got != firstLead+"hexr~a" {
		t.Errorf("got %q", got)
	}
}
