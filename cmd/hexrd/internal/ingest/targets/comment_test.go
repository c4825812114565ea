package targets

import (
	"strings"
	"testing"
)

func TestFromComment(t *testing.T) {
	b, err := FromComment(`--to https://API.acme.io/v2/ --to="https://eu.acme.io:8443" --methods GET --header 'X-Key: Token {}'`)
	if err != nil {
		t.Fatal(err)
	}
	if first := b.GetTargets()[0]; Text(b, "; ") != "https://api.acme.io/v2 GET; https://eu.acme.io:8443 GET" || first.GetName() != "X-Key" || first.GetBefore() != "Token " {
		t.Errorf("got %v", b)
	}
}

func TestCommentsHaveOnlyTargetFlags(t *testing.T) {
	for _, more := range []string{
		"--broker none", "--allow-host a.io", "--file /canary", "--tenant canary", "--help", "canary", "--header 'X-Key: canary'",
		"--header 'X-Key: {}", "--header ‘X-Key: {}’", "--header ''", "--basic ann --query key", "--to http://a.io", "--to https://127.0.0.1",
	} {
		if _, err := FromComment("--to https://a.io " + more); err == nil || strings.Contains(err.Error(), "canary") {
			t.Errorf("%s gives %v", more, err)
		}
	}
}

func FuzzFromComment(f *testing.F) {
	f.Add("--to https://a.io --header 'X-Key: {}'")
	f.Fuzz(func(t *testing.T, line string) {
		if b, err := FromComment(line); err == nil && len(b.GetTargets()) == 0 {
			t.Fatal("a binding without targets would make the key readable")
		}
	})
}
