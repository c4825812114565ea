package front

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/wire"
)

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
			if !strings.Contains(decodeTildes(body), wire.Placeholder(path)) {
				t.Errorf("found %q in %q", path, body)
			}
		}
	})
}
