package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestImportInProduction follows a provisioner who imports a file, and the program that is deployed with its variables.
func TestImportInProduction(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	received := &testcluster.Buffer{}
	inProduction := startProduction(t, received)
	inProduction(t, "issue /hexr/provisioner/dev/ann ann; issue dev/shop shop", "")
	const prelude = `unset HTTPS_PROXY https_proxy
		as() { who=$1; shift; hexrd "$@" --cert $who/cert.pem --key $who/key.pem --bundle $CA; }
		provision() { as ann "$@" --agent dev/shop; }
		deploy() { hexrd run --identity shop --env-names prod.env "$@"; }
		call() { deploy sh -c 'curl -sS -o /dev/null -H "Authorization: $AUTH" $OPENAI_BASE_URL/models'; }
		`
	run := func(script, want string) {
		t.Helper()
		inProduction(t, prelude+script, want)
	}
	sends := func(key string) {
		t.Helper()
		before := received.String()
		run("call", "^$")
		if got := received.String()[len(before):]; got != "api.openai.com Authorization: Bearer "+key+"\n" {
			t.Errorf("the service received %q, want %s", got, key)
		}
	}
	const leaked, replacement = "sk-real-leaked-1234567890", "sk-real-next-1234567890"

	// The file stays as it is, and no variable has the key.
	run(`printf 'OPENAI_API_KEY=`+leaked+`\nAUTH=Bearer ${OPENAI_API_KEY}\nGITHUB_TOKEN=ghp-real-1234567890\n' | tee prod.env >before
		provision import --hide prod.env; cmp prod.env before`, "GITHUB_TOKEN +https://api.github.com.*OPENAI_API_KEY +https://api.openai.com")
	run("as shop get AUTH", `^Bearer \S*hexr~OPENAI_API_KEY$`)
	run("deploy env >variables; ! grep -e -real- variables", "^$")
	sends(leaked)

	// A run without a mode gets the proxy and the base URLs, if it has a hidden key.
	const mode = ` sh -c 'echo "${HTTPS_PROXY:+proxy}/${OPENAI_BASE_URL:+base}"'`
	run("deploy"+mode, "^proxy/base\n$")
	run("deploy --proxy=only"+mode, "^proxy/\n$")
	run("deploy --proxy=false"+mode, "GITHUB_TOKEN .*only with --proxy\n/base\n$")
	run("issue dev/keyless keyless; hexrd run --identity keyless"+mode, "^/\n$")
	run(`deploy sh -c 'curl -sS -o /dev/null -w %{http_code} --oauth2-bearer $GITHUB_TOKEN -x "${HTTPS_PROXY:?}" https://api.github.com/user'`, "^200$")

	// The old file brings back a replaced key only with --replace.
	run("echo "+replacement+" | provision put OPENAI_API_KEY", "version 2")
	for _, args := range []string{"prod.env --hide", "key.env"} {
		run("head -n 1 prod.env >key.env; provision import "+args+" || echo $?", "OPENAI_API_KEY.*was replaced.*--replace.*Nothing was imported\n2\n$")
	}
	sends(replacement)
	run("provision import --hide prod.env --replace; as shop get AUTH", `replaced [^\n]*OPENAI_API_KEY.*\nBearer \S*hexr~OPENAI_API_KEY$`)
	sends(leaked)

	// An import without --hide stores no placeholders, so it refuses the copy.
	run("provision import prod.env || echo $?; as shop get AUTH", `AUTH: [^\n]*OPENAI_API_KEY[^\n]*--hide[^\n]*Nothing was imported\n2\nBearer \S*hexr~OPENAI_API_KEY$`)
}
