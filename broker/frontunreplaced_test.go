package broker

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestFrontReportsUnreplacedPlaceholders(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, reports := newStage(t), make(chan string, 10)
	front := s.startFront(t, agentPath, FrontConfig{Unreplaced: func(path, host string) { reports <- path + " " + host }})
	for _, c := range []struct{ url, body, want string }{
		{"/api.openai.com/v1/chat", `{}`, ""},
		{"/api.openai.com/v1/chat", `{"key": "hexr~a~b~~role"}` + strings.Repeat(" ", 2<<20), "a/b api.openai.com"},
		{"/api.openai.com/v1/hexr~a/chat", `{}`, "a api.openai.com"},
		{"/api.other.com/refused", `{"key": "hexr~a"}`, ""},
	} {
		send(t, request(t, http.MethodPost, front+c.url, c.body))
		var got string
		for len(reports) > 0 {
			got += <-reports
		}
		if got != c.want {
			t.Errorf("%s %.30s: reported %q, want %q", c.url, c.body, got, c.want)
		}
		if slices.ContainsFunc(s.services.take(), func(r seen) bool { return r.Body != c.body }) {
			t.Errorf("%s %.30s: the service got another body", c.url, c.body)
		}
	}
}

var bodiesWithPlaceholders = map[string]string{
	`{"api_key":"tvly-Ab3hexr~a"}`:                  "a",
	`{"headers":{"Authorization":"Bearer hexr~a"}}`: "a",
	`token=xoxb-1hexr%7Ea%7eb&other=hexr~c`:         "a/b c",
	`<key>hexr~a</key>`:                             "a",
	"name=\"key\"\r\n\r\nhexr~a\r\n--":              "a",
	`{"output":"A=hexr~a\nB=hexr~b"}`:               "",
	`{"output":"hexr~a\n"}`:                         "",
	`{"output":"{\"A\": \"hexr~a\"}"}`:              "",
}

func TestSecretsInBody(t *testing.T) {
	for body, want := range bodiesWithPlaceholders {
		if got := strings.Join(secretsInBody(body), " "); got != want {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func FuzzSecretsInBody(f *testing.F) {
	for body := range bodiesWithPlaceholders {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		for _, path := range secretsInBody(body) {
			if !strings.Contains(decodeTildes(body), Placeholder(path)) {
				t.Errorf("found %q in %q", path, body)
			}
		}
	})
}
