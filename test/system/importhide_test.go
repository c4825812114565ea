package system

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestImportHide imports as a provisioner with certificate files, who can read no value.
func TestImportHide(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	home, received := t.TempDir(), &testcluster.Buffer{}
	shell := startIdentities(t, home, received) + `ca=$(dirname $CA)/ca; export HEXR_ADDR=$ADDR; P="--cert $ca/p/cert.pem --key $ca/p/key.pem --bundle $CA"
		hide() { printf "$1\n" >f; shift; hexrd import --hide f $P "$@"; }; `
	const (
		key     = `OPENAI_API_KEY=sk-real-new-1234567890\n`
		gateway = `OPENAI_BASE_URL=https://llm.example.com/v1\n`
		file    = `'` + key + `GITHUB_TOKEN=ghp_1234567890\nPORT=80\nEMPTY=\nWHO=w\nSESSION_SECRET=0123456789\n` +
			`# hexrd: --to https://api.acme.io --query key\nACME_KEY=acme-1234567890'`
	)
	for _, step := range [][2]string{
		{"hexrd cert issue /hexr/provisioner/dev/p --name p --dir $ca --ca-key $ca/ca-key.pem", ""},
		{"hide " + file + " --agent dev/dry --dry-run; hexrd list $P --agent dev/dry -o json | wc -l", "dry run.*api.acme.io.*\n *0\n$"},
		{"hide " + file + ` --agent dev/prod --proxy 2>&1 | grep '^  ' >prod
			HEXR_ADDR= hexrd run --as dev/laptop --import f --proxy true 2>&1 | grep '^  ' | diff - prod; cat prod`,
			"ACME_KEY.*GITHUB_TOKEN.*OPENAI_API_KEY.*readable.*SESSION_SECRET.*settings +PORT.*sample +EMPTY"},
		{"hide " + file + ` --agent dev/a 2>&1 | sed -n 's/^ *GITHUB_TOKEN *//p' >advice; . ./advice`, "GITHUB_TOKEN +https://api.github.com"},
		{`hexrd run --identity a --env-names f sh -e whose.sh "$0"`, "w w\n$"},
		{`hide 'OPENAI_API_KEY=\nSESSION_SECRET=' --agent dev/a; hexrd run --identity a --env-names f printenv SESSION_SECRET`,
			"skipped OPENAI_API_KEY, SESSION_SECRET.*\n0123456789\n$"},

		{"! hide '" + key + gateway + "' --agent dev/a", "--allow-host llm.example.com. Nothing was imported"},
		{"hide '" + gateway + "' --agent dev/g; hide '" + key + "' --agent dev/g", "add the stored OPENAI_BASE_URL to the file"},
		{"hide '" + key + gateway + "' --agent dev/g --allow-host llm.example.com", "OPENAI_API_KEY +https://llm.example.com"},
		{"! hide '" + key + "OPENAI_BASE_URL=' --agent dev/g", "--allow-host api.openai.com"},

		{"hide '" + key + "' --scope spiffe://hexr.cloud/agent/dev/c/writer -o json 2>/dev/null", `^{[^\n]*"spiffe://hexr.cloud/agent/dev/c/writer"[^\n]*}\n$`},
		{"hide REGION=eu --tenant dev", `for spiffe://hexr.cloud/agent/dev/\*: 1 added`},
		{"hide '" + key + "COPY=${OPENAI_API_KEY}' --agent dev/c", "hexrd destroy COPY --all --scope '[^ ]*' --cert "},
		{"hide PORT= --agent dev/a", "PORT is now empty.*hexrd versions PORT --agent dev/a --cert "},
		{"! hide A=1", "use --agent"},
		{"! hide A=1 --agent other/a --dry-run", "(?i)denied|tenant"},
		{"! hexrd import --hide f --socket $A", "only a provisioner"},
		{"! hide A=1 --prefix p/", "remove --from and --prefix"},
		{"! hexrd import f --proxy", "require --hide"},
	} {
		runSteps(t, home, []projectStep{{".", shell + step[0], step[1]}})
	}
	if !strings.Contains(received.String(), "sk-real-new-") {
		t.Errorf("the service received %q", received)
	}
}
