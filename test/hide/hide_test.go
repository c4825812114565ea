//go:build clients && linux

package hide

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// library is a client that testdata calls.
type library struct {
	name, host string
	key        string // with {} for its random part
	stays      string // why it stays readable; empty: it is hidden
	answer     string
}

var libraries = []library{
	{"langsmith", "api.smith.langchain.com", "lsv2_pt_{}_0a1b2c3d4e", "", `[]`},
	{"langfuse", "cloud.langfuse.com", "sk-lf-{}", "", `{"data": []}`},
	{"e2b", "api.e2b.app", "e2b_{}0a1b2c3d", "", `[]`},
	{"twilio", "api.twilio.com", "{}", "", ""},
	{"pyowm", "api.openweathermap.org", "{}", "", `[]`},
	{"upstash", "shop.upstash.io", "AX{}=", "", `[{"result": 1}]`},
	{"googlemaps", "maps.googleapis.com", "AIza{}", "", `{"status": "OK"}`},
	{"supabase", "shop.supabase.co", "eyJhbGciOiJIUzI1NiJ9.e30.{}", "", `[]`},
	{"telegram", "api.telegram.org", "1234567890:AAF{}", "",
		`{"ok": true, "result": {"id": 1, "is_bot": true, "first_name": "b", "file_id": "1", "file_unique_id": "1", "file_path": "a.txt"}}`},
	{"slack", "hooks.slack.com", "https://hooks.slack.com/services/T01/B02/{}", "", ""},
	{"airtable", "api.airtable.com", "patA1b2C3d4E5f6G7.{}", "", `{"id": "usr1"}`},
	{"newsapi", "newsapi.org", "{}", "", ""},
	{"pinecone", "api.pinecone.io", "pcsk_{}", "", `{"indexes": []}`},
	{"discord", "discord.com", "MTIz.Gabc.{}", "", ""},
	{"algolia", "shop-dsn.algolia.net", "{}", "", `{"items": []}`},

	{"sentry", "o1.ingest.sentry.io", "https://{}@o1.ingest.sentry.io/1", "a longer X-Sentry-Auth header", ""},
	{"gateway", "discord.com", "MTIz.Gabc.{}", discordGateway + " gets it in a WebSocket message", ""},
	{"mailchimp", "us21.api.mailchimp.com", "{}-us21", "derive its host", ""},
	{"deepl", "api-free.deepl.com", "{}:fx", "derive its host", ""},
}

func (l library) secret() string   { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(l.name))) }
func (l library) variable() string { return "MY_" + strings.ToUpper(l.name) + "_CREDENTIAL" }
func (l library) line() string {
	return l.variable() + "=" + strings.Replace(l.key, "{}", l.secret(), 1) + "\n"
}

// userNames are sent beside a key, as Basic credentials.
const userNames = "TRACES_PUBLIC_KEY=pk-lf-5f1c9a7e-22b4-4c0d-9e31\nSMS_ACCOUNT_SID=AC7d2e94b1c05f4a68b3e1d0c9f8a27465\n"

func TestRealClients(t *testing.T) {
	t.Run("default", func(t *testing.T) { testRealClients(t, "", "langsmith", "telegram") })
	// Without the proxy, an import leaves those two keys readable, so `hexrd hide` must find their bindings too.
	t.Run("stored", func(t *testing.T) { testRealClients(t, "--proxy=false --rewrite=false") })
}

// testRealClients imports a file with flags. recognized are the libraries whose keys that import hides by their prefix.
func testRealClients(t *testing.T, flags string, recognized ...string) {
	p := newProject(t)
	dotenv, approvals, calls := userNames, "", `node "$TESTDATA/calls.cjs"; python "$TESTDATA/calls.py"`
	for _, l := range libraries {
		dotenv += l.line()
		approvals += " --yes " + l.variable() + "=" + l.host
		if l.name != "upstash" {
			calls += " " + l.name
		}
	}
	program, file := " sh -c '"+calls+"'", temporaryFile(t, dotenv)
	plain := p.shell("set -a; . " + file + ";" + program)
	before := p.services.take()

	output := p.shell("cp " + file + " .env; hexrd run --import .env " + flags + " true")
	report := p.shell("! hexrd hide" + approvals + program) // it refuses some approvals
	if want := "E2B_CREDENTIAL +sent to o1.ingest.sentry.io in a request body"; !regexp.MustCompile(want).MatchString(report) {
		t.Errorf("the report lacks %q", want)
	}
	commented := userNames
	for _, l := range libraries {
		comment := regexp.MustCompile(`(# hexrd: .*\n) +` + l.variable()).FindStringSubmatch(report)
		isReported := (comment != nil) == (l.stays == "") && regexp.MustCompile(l.variable()+".*"+l.stays).MatchString(report)
		if isReported == slices.Contains(recognized, l.name) {
			t.Errorf("%s: the report has the comment %q, want the reason %q", l.name, comment, l.stays)
		}
		if comment != nil {
			commented += comment[1]
		}
		commented += l.line()
	}

	// The second agent gets its bindings only from the comments.
	for _, run := range []string{"hexrd run", "hexrd run --as dev/second --import " + temporaryFile(t, commented)} {
		p.services.take()
		results := p.shell(run + program)
		after, environment := p.services.take(), p.shell(run+" env")
		if flags == "" {
			environment += p.shell("cat .env")
		}
		output += report + results + p.shell("hexrd list -o json; hexrd audit query --limit 1000 -o json")
		for _, l := range libraries {
			if works := l.name + " works"; !strings.Contains(plain, works) || !strings.Contains(results, works) {
				t.Errorf("%s fails, alone or under %s", l.name, run)
			}
			if len(before[l.name]) == 0 || !slices.Equal(before[l.name], after[l.name]) {
				t.Errorf("%s sent %q alone, and %q under %s", l.name, before[l.name], after[l.name], run)
			}
			if readable := strings.Contains(environment, l.secret()); readable != (l.stays != "") || strings.Contains(output, l.secret()) {
				t.Errorf("%s: its key is in the output or the audit, or should not be readable=%v", l.name, readable)
			}
		}
	}
	p.checkUnknownDSN()
}

// checkUnknownDSN follows the advice for a client that sends no proxy password to a host that hexrd finds in no variable.
func (p *project) checkUnknownDSN() {
	sentry := libraries[slices.IndexFunc(libraries, func(l library) bool { return l.name == "sentry" })]
	program := " env MY_E2B_CREDENTIAL= " + strings.TrimSpace(sentry.line()) + ` python "$TESTDATA/calls.py" sentry`
	remedy := regexp.MustCompile(`env no_proxy=\S+,`).FindString(p.shell("hexrd hide --as dev/third" + program))
	if p.shell("hexrd run --as dev/third --proxy " + remedy + sentry.host + program); len(p.services.take()["sentry"]) == 0 {
		p.t.Errorf("Sentry got no event with %q", remedy)
	}
}

// project is a directory with a dev cluster of its own.
type project struct {
	t        *testing.T
	dir      string
	env      []string
	services *services
}

func newProject(t *testing.T) *project {
	tools := os.Getenv("HEXRD_HIDE")
	bundles, _ := filepath.Glob(tools + "/python/lib/*/site-packages/certifi/cacert.pem") // what a pinning client trusts
	testdata, err := filepath.Abs("testdata")
	if err != nil || len(bundles) == 0 {
		t.Fatal("use `make test-hide`")
	}
	p := &project{t: t, dir: t.TempDir(), services: startServices(t, bundles)}
	p.env = []string{
		"HOME=" + t.TempDir(), "TESTDATA=" + testdata, "NODE_PATH=" + tools + "/node_modules", "HEXRD_PRIVATE=127.0.0.1/32",
		"SSL_CERT_FILE=" + p.services.caFile, "NODE_EXTRA_CA_CERTS=" + p.services.caFile,
		"DO_NOT_TRACK=1", "UPSTASH_DISABLE_TELEMETRY=1", "LANGFUSE_TRACING_ENABLED=false", "AWS_EC2_METADATA_DISABLED=true",
		"PATH=" + strings.Join([]string{filepath.Dir(os.Getenv("HEXRD_BIN")), tools + "/node/bin", tools + "/python/bin", "/usr/bin:/bin"}, ":"),
	}
	t.Cleanup(func() { p.shell("hexrd dev stop") })
	return p
}

// shell returns all output of a command line, and ends the test if it fails.
func (p *project) shell(line string) string {
	p.t.Helper()
	cmd := exec.CommandContext(context.WithoutCancel(p.t.Context()), "sh", "-ec", line)
	cmd.Dir, cmd.Env = p.dir, p.env
	out, err := cmd.CombinedOutput()
	if p.t.Logf("%.60s\n%.12000s", line, out); err != nil {
		p.t.Fatal(err)
	}
	return string(out)
}
