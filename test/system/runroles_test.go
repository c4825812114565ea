package system

import (
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// asRole writes a program that sends one request for each role in its arguments, with that role's placeholder.
const asRole = `cat >as.py <<'END'
import json, os, sys, urllib.request as r
for role in sys.argv[1:]:
    key = json.load(open(os.environ["HEXR_ROLES"]))["spiffe://hexr.cloud/agent/dev/" + role]["OPENAI_API_KEY"]
    r.urlopen(r.Request(os.environ["OPENAI_BASE_URL"] + "/models", headers={"Authorization": "Bearer " + key}))
END
`

// startProduction is startIdentities for commands that get the cluster's address and certificate files. The result runs a script,
// in which `issue ID NAME` makes the directory NAME with a certificate.
func startProduction(t *testing.T, received io.Writer) func(t *testing.T, script, want string) {
	home := t.TempDir()
	shell := startIdentities(t, home, received) + `export HEXR_ADDR=$ADDR; ca=$(dirname $CA)/ca
		issue() { hexrd cert issue $1 --name $2 --dir $ca --ca-key $ca/ca-key.pem >/dev/null 2>&1; cp -r $ca/$2 .; }; `
	return func(t *testing.T, script, want string) {
		t.Helper()
		runSteps(t, home, []projectStep{{".", shell + script, want}})
	}
}

// TestRunInProduction gives programs their identities and variables without a Workload API or a project.
func TestRunInProduction(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	received := &testcluster.Buffer{}
	run := startProduction(t, received)
	t.Run("each role uses its own key", func(t *testing.T) {
		for _, flags := range []string{"--identity a --identity b", "--identity b/token --identity a", "--identity a/token --identity b/token --bundle $CA"} {
			before := received.String()
			run(t, asRole+"SPIFFE_ENDPOINT_SOCKET=$B hexrd run "+flags+" python3 as.py a/main b/main", "")
			if first, second, _ := strings.Cut(strings.TrimPrefix(received.String(), before), "\n"); !strings.Contains(first, "sk-real-a-") || !strings.Contains(second, "sk-real-b-") {
				t.Errorf("%s: the service received %q and %q", flags, first, second)
			}
		}
	})
	t.Run("a descendant keeps the Workload API", func(t *testing.T) {
		run(t, `mkfifo go answer; hexrd run --identity a/token --bundle $CA sh -c '(read x <go; "$0" get WHO >answer) >/dev/null 2>&1 &' "$0"`, "")
		run(t, "echo >go; cat answer", "^a$")
	})
	t.Run("identities", func(t *testing.T) {
		for _, step := range [][2]string{
			{`SPIFFE_ENDPOINT_SOCKET=$B hexrd run --identity a --env WHO=WHO sh -e whose.sh "$0"`, "^a a\n$"},
			{`HEXR_CERT_FILE=b/cert.pem hexrd run --identity a/token --bundle $CA --env WHO=WHO sh -e whose.sh "$0"`, "^a a\n$"},
			{"issue dev/a/writer writer; hexrd run --identity writer --identity a printenv HEXR_AGENT_NAME", "^a\n$"},
			{"JOB=$(cat a/token) hexrd run --identity a/token --bundle $CA --only WHO env | grep -c 'JOB\\|SPIFFE' || true", "withholds.*JOB.*\n0\n$"},
			{"hexrd run --identity a --identity a/token true || echo $?", "a/token: .*/dev/a/main, and so is a.*\n2\n$"},
			{"issue /hexr/operator/op op; ! hexrd run --identity a --identity op true", "--identity op: .*only an agent"},
			{"hexrd run --identity none true || echo $?", "--identity none: no such file.*\n2\n$"},
			{"! hexrd run --identity . true", "cert.pem: no such file"},
			{"! hexrd run --identity a/key.pem true", "this is a PEM file. Use a directory"},
			{"! hexrd run --identity a --identity whose.sh true", "must contain one OIDC ID token"},
			{"! hexrd run --identity $(cat a/token) true", "--identity number 1: [a-z ]*. Use"},
			{"! hexrd run --identity a --socket $B true", "cannot be combined"},
			{"! hexrd run --as dev/a true", "repeat --identity"},
			{"! HEXR_ADDR= hexrd run --identity a true", "no node address"},
		} {
			run(t, step[0], step[1])
		}
	})
	t.Run("a key that needs --proxy", func(t *testing.T) {
		run(t, `echo STRIPE_API_KEY= >stripe; echo sk_test_1234567890 | (cd a; HEXR_ADDR= hexrd put STRIPE_API_KEY --broker stripe)`, "")
		for _, flag := range []string{"--env-names stripe", "--env STRIPE_API_KEY=STRIPE_API_KEY", "--only STRIPE_API_KEY"} {
			run(t, "HTTPS_PROXY= hexrd run --identity a --proxy=false "+flag+" sh -c 'echo [$HTTPS_PROXY]'", "^hexrd: STRIPE_API_KEY .* only with --proxy\n[[]]\n$")
			run(t, "hexrd run --identity a "+flag+" printenv HTTPS_PROXY", "^http://hexrd:")
			run(t, "hexrd run --identity a --proxy "+flag+" true", "^$")
			run(t, "hexrd run --identity a --proxy=only "+flag+" printenv HTTPS_PROXY", "^http://hexrd:")
		}
	})
	t.Run("an entry point switches users", func(t *testing.T) {
		const asNobody = "setpriv --reuid 65534 --regid 65534 --clear-groups env -C / node -p 6*7"
		if exec.CommandContext(t.Context(), "sh", "-c", asNobody).Run() != nil {
			t.Skip("needs root, setpriv and Node")
		}
		run(t, "hexrd run --identity a --proxy "+asNobody, "(?m)^42$")
	})
	t.Run("--env-names", func(t *testing.T) {
		const names = `printf 'WHO=sample\nOPENAI_API_KEY=\nOPENAI_BASE_URL=\nHEXR_TENANT=\n# OPTIONAL=\n' >names; printf 'PORT=1\nDB\n' >more; `
		for _, step := range [][2]string{
			{"hexrd run --identity a --env-names names printenv WHO OPENAI_API_KEY", "^a\nhexr~OPENAI_API_KEY\n$"},
			{"hexrd run --identity a --env-names names --env-names more echo ran || echo $?", "^[^\n]*: DB, PORT[.][^\n]*\n3\n$"},
			{"PORT=2 hexrd run --identity a --env-names more --env DB=WHO printenv PORT DB WHO || true", "environment: PORT\n2\na\n$"},
			{"hexrd run --identity a --env-names names --only OPENAI_API_KEY printenv WHO", "^a\n$"},
			{"WHO=shell hexrd run --identity a --identity b --env-names names sh -c 'echo [$WHO]'", "do not share them: WHO.*\n[[]]\n$"},
			{"! HEXR_BROKER= hexrd run --identity a --env-names names true", "need a broker"},
			{"hexrd run --identity a --env-names none true || echo $?", "--env-names: .*no such file.*\n2\n$"},
		} {
			run(t, names+step[0], step[1])
		}
	})
}
