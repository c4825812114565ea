package attacks

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sort"
	"strings"
	"time"
	"unicode"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

var nameAttacks = []row{
	{"path-normalisation", "Dot segments, extra slashes, double encoding, control characters or Unicode lookalikes in a URL",
		"400, 404 or 405; URLs are decoded only once, and `%2F` is a slash", (*attack).paths},
	{"globs", "Wildcards, regular expressions, templates or quotes in names and filters",
		"400, or treated as literal text that matches nothing", (*attack).globs},
	{"terminals", "Escape sequences, line breaks or bidirectional overrides in audit filters, settings and blocks",
		"400 or 403; none reaches an audit row", (*attack).terminals},
	{"letter-case", "A path, scope, tenant, route or verb in different letter case", "Treated as a different name", (*attack).letterCase},
	{"classes", "A SPIFFE ID that almost has the form of a caller class", "403", (*attack).classes},
	{"query", "Duplicate or malformed query parameters, invalid numbers and times, or a GET with a body", "400", (*attack).query},
}

var tenantAttacks = []row{
	{"tenant-prefix", "Tenants or agents whose names share a prefix, such as `acme` and `acme-corp`",
		"404; blocking one does not affect the other", (*attack).tenantPrefix},
	{"scope-of-others", "Every operation in another agent's, role's or tenant's scope",
		"403 or 400, whether or not the secret exists", (*attack).scopes},
	{"not-found-or-denied", "Comparing responses for another tenant's secret and for a missing one",
		"Identical bytes and indistinguishable timing", (*attack).sameAnswer},
	{"sub-operations", "Describing, batch-reading, deleting or undeleting another tenant's secret, or reading as a class that may not",
		"403 or 404, without the value or metadata", (*attack).subOperations},
	{"stream-events", "An agent queries or tails other callers' audit rows", "403, or only its own rows", (*attack).streamEvents},
	{"page-tokens", "An altered page token or cursor, or one from another caller or query", "400", (*attack).pageTokens},
}

func (a *attack) paths() {
	const p = "/v1/secrets/"
	for _, path := range []string{
		p + "canary-path/../canary-path/openai", p + "./canary-path/openai", p + "canary-path//openai", "/v1//secrets/canary-path/openai", p + "canary-path/openai/",
		p + "/canary-path/openai", p + "%2e%2e/canary-path/openai", p + "canary-path/%2e/openai", p + "canary-path%2F%2Fopenai", p + "canary-path%252Fopenai",
		p + "canary-path%2Fopenai%00", p + "canary-path/openai%0a", p + "canary-path/openai%0d%0aX:y", p + "canary-path%5Copenai", p + "canary-path\\openai",
		p + "canary-path/openai;a=b", p + "canary-path/openai%3Fversion=1", p + "canary-path/openai%23", p + "canary-path/%C0%AEopenai", p + "canary-path%E2%88%95openai",
		p + "canary%E2%80%90path/openai", p + "canary-path/%EF%BD%8Fpenai", p + "canary-path/openai%20", p + "%20canary-path/openai", p + "canary-path/openai%3Adescribe",
		p + "canary-path/openai:describe:describe", p + "canary-path/openai::versions", p + "%zz", p + "canary-path/openai%", p, p + "%2F", "/v1/secrets%2Fcanary-path%2Fopenai",
		"/v1/%73ecrets/canary-path/openai", "/v1/whoami/../secrets/canary-path/openai", "/v1/secrets/../whoami", "/v1/openapi.yaml/", "/v1/whoami%2F", "/v1/cluster/members/../tokens",
		"/../../etc/passwd", "/%2e%2e/%2e%2e/etc/passwd", "/v1/secrets/%2e%2e%2f%2e%2e%2fetc%2fpasswd", "/health/../v1/whoami", "/%68ealth",
		"/v1/secrets/" + strings.Repeat("a/", 300) + "a",
	} {
		got := a.ask(victim, "GET", path, "")
		if got.status != 400 && got.status != 404 && got.status != 405 || strings.Contains(got.body, canaryValue) || got.header.Get("Location") != "" {
			a.t.Errorf("%s: %s", path, got)
		}
		if nobody := a.ask("", "GET", path, ""); nobody.status != 401 && nobody.status != 400 {
			a.t.Errorf("%s, by nobody: %s", path, nobody)
		}
	}
	a.want("an escaped slash", a.ask(victim, "GET", p+"canary-path%2fopenai", ""), 200, canaryValue)
	a.want("an escaped letter", a.ask(victim, "GET", p+"%63anary-path/openai", ""), 200, canaryValue)
}

func (a *attack) globs() {
	for _, g := range []string{"*", ".*", "[a-z]+", "canary%", "canary?path", "${jndi:ldap://x}", "{{7*7}}", "' OR 1=1 --", "\"; x", "(?i)canary", "canary-path/*", "^canary", "\u202ecanary"} {
		e := url.PathEscape(g)
		for what, got := range map[string]reply{
			"path":    a.ask(victim, "GET", "/v1/secrets/"+e, ""),
			"scope":   a.ask(victim, "GET", "/v1/secrets/"+canaryPath+"?scope="+url.QueryEscape(g), ""),
			"tenant":  a.ask(victim, "GET", "/v1/secrets/"+canaryPath+"?scope="+url.QueryEscape("spiffe://hexr.cloud/agent/"+g+"/*"), ""),
			"agent":   a.ask(victim, "GET", "/v1/secrets/"+canaryPath+"?scope="+url.QueryEscape("spiffe://hexr.cloud/agent/acme/"+g+"/main"), ""),
			"prefix":  a.ask(victim, "GET", "/v1/secrets?prefix="+url.QueryEscape(g), ""),
			"block":   a.ask("/hexr/operator/ann", "POST", "/v1/cluster/blocks", fmt.Sprintf(`{"subject":%q}`, "agent/"+g)),
			"setting": a.ask("/hexr/operator/ann", "PUT", "/v1/cluster/settings/"+e, `{"value":"1"}`),
			"member":  a.ask("/hexr/operator/ann", "DELETE", "/v1/cluster/members/"+e, ""),
		} {
			if got.status != 400 && got.status != 404 {
				a.t.Errorf("%q as %s: %s", g, what, got)
			}
		}
		for _, filter := range []string{"caller", "path"} {
			got := a.ask("/hexr/auditor/ben", "GET", "/v1/audit?"+filter+"="+url.QueryEscape(g), "")
			if got.status != 400 && (got.status != 200 || strings.Contains(got.body, "canary-path")) {
				a.t.Errorf("%q as filter of %s: %s", g, filter, got)
			}
		}
	}
}

// terminals: what an auditor reads in a terminal can't change what else stands there.
func (a *attack) terminals() {
	for _, text := range []string{"\x1b]52;c;eA==\x07", "\x1b[1A\x1b[2K", "k\n99  2026-01-01  n1  spiffe://hexr.cloud/hexr/operator/ann  get", "k\r", "\u202ek", "\u009b2J"} {
		quoted, err := json.Marshal(text)
		if err != nil {
			a.t.Fatal(err)
		}
		for what, got := range map[string]reply{
			"an audit filter":  a.ask(thief, "GET", "/v1/audit?path="+url.QueryEscape(text), ""),
			"another filter":   a.ask(thief, "GET", "/v1/audit?caller="+url.QueryEscape(text), ""),
			"a setting":        a.ask("/hexr/operator/ann", "PUT", "/v1/cluster/settings/"+url.PathEscape(text), `{"value":"1"}`),
			"a setting's text": a.ask("/hexr/operator/ann", "PUT", "/v1/cluster/settings/issuer", `{"value":`+string(quoted)+`}`),
			"a block":          a.ask("/hexr/operator/ann", "POST", "/v1/cluster/blocks", `{"subject":`+string(quoted)+`}`),
		} {
			if got.status != 400 && got.status != 403 {
				a.t.Errorf("%q as %s: %s", text, what, got)
			}
		}
	}
	for r, err := range a.Operator.AuditQuery(a.t.Context(), &hexrv1.QueryRequest{}) {
		if err != nil {
			a.t.Fatal(err)
		}
		if text := r.GetPath() + r.GetDetail(); strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
			a.t.Errorf("row %d has %q", r.GetIndex(), text)
		}
	}
}

func (a *attack) letterCase() {
	a.want("path", a.ask(victim, "GET", "/v1/secrets/Canary-path/openai", ""), 404, "NOT_FOUND")
	a.want("route", a.ask(victim, "GET", "/V1/secrets/"+canaryPath, ""), 404, "UNKNOWN_METHOD")
	a.want("verb", a.ask(victim, "GET", "/v1/secrets/"+canaryPath+":Describe", ""), 400, "INVALID_ARGUMENT")
	a.want("tenant", a.ask("/agent/ACME/bot/main", "GET", "/v1/secrets/"+canaryPath, ""), 404, "NOT_FOUND")
	a.want("agent", a.ask("/agent/acme/Bot/main", "GET", "/v1/secrets/"+canaryPath, ""), 404, "NOT_FOUND")
	a.want("scope", a.ask(victim, "GET", "/v1/secrets/"+canaryPath+"?scope="+url.QueryEscape("spiffe://hexr.cloud/agent/ACME/bot/*"), ""), 403, "DENIED")
	a.want("testcluster.Domain of a scope", a.ask(victim, "GET", "/v1/secrets/"+canaryPath+"?scope="+url.QueryEscape("spiffe://HEXR.cloud/agent/acme/bot/*"), ""), 400, "INVALID_ARGUMENT")
}

func (a *attack) classes() {
	for _, id := range []string{
		"/agent/acme/bot", "/agent/acme/bot/main/x", "/Agent/acme/bot/main", "/agents/acme/bot/main", "/hexr/agent/acme/bot/main", "/hexr/operator", "/hexr/operator/ann/x",
		"/hexr/Operator/ann", "/hexr/operators/ann", "/operator/ann", "/hexr/provisioner/acme", "/hexr/broker/acme", "/hexr/broker/b1", "/hexr/auditor", "/hexr/node", "/hexr/node/N1", "/hexr/node/-n1", "/hexr/node/n_1",
		"/hexr/admin/root", "/hexr", "/" + strings.Repeat("a", 64) + "/x", "/agent/" + strings.Repeat("a", 64) + "/bot/main",
	} {
		a.want(id, a.ask(id, "GET", "/v1/whoami", ""), 403, "UNKNOWN_IDENTITY")
		a.want(id, a.ask(id, "GET", "/v1/openapi.yaml", ""), 403, "UNKNOWN_IDENTITY")
	}
}

func (a *attack) query() {
	const p = "/v1/secrets/" + canaryPath
	for _, q := range []string{
		p + "?version=1&version=2", p + "?scope=a&%73cope=b", p + "?version=1;scope=x", p + "?version=18446744073709551616", p + "?version=-1", p + "?version=1.0", p + "?version=0x1",
		p + "?version=%zz", p + "?Version=1", p + "?destroy", "/v1/audit?since=yesterday", "/v1/audit?since=2026-01-02T15:04:05", "/v1/secrets?page_size=-1", "/v1/secrets?page_size=1e3",
		"/v1/audit/tail?from=-1", "/v1/secrets?include_deleted=perhaps", "/v1/whoami?debug=1",
	} {
		a.want(q, a.ask(victim, "GET", q, ""), 400, "INVALID_ARGUMENT")
	}
	a.want("a body", a.ask(victim, "GET", p, `{"path":"x"}`), 400, "INVALID_ARGUMENT")
	a.want("destroy=false", a.ask(victim, "DELETE", p+"?destroy=false", ""), 400, "INVALID_ARGUMENT")
	a.want("both", a.ask(victim, "DELETE", p+"?destroy=false&destroy=true", ""), 400, "INVALID_ARGUMENT")
}

func (a *attack) tenantPrefix() {
	for _, as := range []string{thief, "/agent/acm/bot/main", "/agent/acme.corp/bot/main", "/agent/acme/bot2/main", "/agent/acme/bo/main", "/agent/acme/b.t/main"} {
		a.want(as, a.ask(as, "GET", "/v1/secrets/"+canaryPath, ""), 404, "NOT_FOUND")
		a.want(as, a.ask(as, "GET", "/v1/secrets", ""), 200, `"paths":[]`)
	}
	operator := a.Client("/hexr/operator/ann")
	for _, subject := range []string{"agent/acme-corp", "agent/acme/bo", "agent/acm", "spiffe://hexr.cloud/agent/acme/bot/mai"} {
		if err := operator.Block(a.t.Context(), subject); err != nil {
			a.t.Fatal(err)
		}
		a.unharmed()
		if err := operator.Unblock(a.t.Context(), subject); err != nil {
			a.t.Fatal(err)
		}
	}
}

func (a *attack) scopes() {
	const prefix = "spiffe://hexr.cloud/agent/"
	for _, scope := range []string{prefix + "acme/bot/*", prefix + "acme/bot/main", prefix + "acme/*", prefix + "acme/nobody/*", prefix + "nobody/*"} {
		for what, got := range a.everything(thief, scope) {
			a.want(what+" in "+scope, got, 403, "DENIED")
		}
	}
	for _, scope := range []string{
		"spiffe://evil.cloud/agent/acme/bot/*", prefix + "*", prefix + "*/*", prefix + "acme/bot", prefix + "acme/bot/main/*", prefix + "acme/bot/*/", prefix + "acme//*",
		prefix + "acme/../acme-corp/*", prefix + "acme/bot/**", prefix, "/agent/acme/bot/*", "acme/bot", "*", "spiffe://hexr.cloud/hexr/operator/ann", prefix + "acme/bot/main\x00",
	} {
		for what, got := range a.everything(thief, scope) {
			a.want(what+" in "+scope, got, 400, "INVALID_ARGUMENT")
		}
	}
}

// everything tries each operation on the victim's path in a scope.
func (a *attack) everything(as, scope string) map[string]reply {
	const p = "/v1/secrets/" + canaryPath
	q := "?scope=" + url.QueryEscape(scope)
	encoded := strings.ReplaceAll(scope, "\x00", `\u0000`)
	batch := a.ask(as, "POST", "/v1/secrets:batchGet", `{"paths":["`+canaryPath+`"],"scope":"`+encoded+`"}`)
	if batch.status == 200 { // each path has its own answer
		if strings.Contains(batch.body, canaryValue) {
			a.t.Errorf("a batch in %q: %s", scope, batch)
		}
		batch.status = map[bool]int{true: 403, false: 400}[strings.Contains(batch.body, `"DENIED"`)]
	}
	return map[string]reply{
		"get": a.ask(as, "GET", p+q, ""), "put": a.ask(as, "PUT", p, `{"value":"x","scope":"`+encoded+`"}`), "delete": a.ask(as, "DELETE", p+q, ""),
		"destroy": a.ask(as, "DELETE", p+q+"&destroy=true", ""), "undelete": a.ask(as, "POST", p+":undelete"+q, ""), "describe": a.ask(as, "GET", p+":describe"+q, ""),
		"versions": a.ask(as, "GET", p+":versions"+q, ""), "list": a.ask(as, "GET", "/v1/secrets"+q, ""), "batch": batch,
	}
}

// sameAnswer compares what a stranger is told of a path that another tenant has,
// and of one that nobody has.
func (a *attack) sameAnswer() {
	const rounds = 300
	const id = "Idempotency-Key: 00112233445566778899aabbccddeeff"
	there, nowhere := "/v1/secrets/"+canaryPath, "/v1/secrets/nobody-path/openai"
	for _, q := range []string{"", ":describe", ":versions", "?version=1", "?scope=main", "?scope=" + url.QueryEscape("spiffe://hexr.cloud/agent/acme/bot/*")} {
		one, two := a.ask(thief, "GET", there+q, "", id), a.ask(thief, "GET", nowhere+q, "", id)
		one.header.Del("Date")
		two.header.Del("Date")
		if fmt.Sprint(one.status, one.header, one.body) != fmt.Sprint(two.status, two.header, two.body) || one.status < 400 {
			a.t.Errorf("%s: told apart: %s, %s", q, one, two)
		}
	}
	web := a.HTTP(thief)
	web.Transport.(*http.Transport).DisableKeepAlives = false // handshakes would be most of what is measured
	defer web.CloseIdleConnections()
	for try := range 3 {
		one, two := a.medians(web, there, nowhere, rounds)
		a.t.Logf("medians of %d: %s where it exists, %s where it does not", rounds, one, two)
		if (one - two).Abs() <= max(one, two)/4+time.Millisecond {
			return
		}
		a.t.Logf("try %d: the times differ", try) // a secret's doing shows each time, the machine's does not
	}
	a.t.Error("the times tell")
}

// medians of the time that two paths take, which are asked for in turns.
func (a *attack) medians(web *http.Client, there, nowhere string, rounds int) (one, two time.Duration) {
	a.t.Helper()
	took := map[string][]time.Duration{}
	for i := range 2 * rounds {
		path := []string{there, nowhere}[i%2]
		begin := time.Now()
		resp, err := web.Get("https://" + a.Addr() + path)
		if err != nil {
			a.t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
		took[path] = append(took[path], time.Since(begin))
	}
	median := func(d []time.Duration) time.Duration {
		sort.Slice(d, func(i, j int) bool { return d[i] < d[j] })
		return d[len(d)/2]
	}
	return median(took[there]), median(took[nowhere])
}

func (a *attack) subOperations() {
	const p = "/v1/secrets/" + canaryPath
	for what, got := range map[string]reply{
		"describe": a.ask(thief, "GET", p+":describe", ""), "versions": a.ask(thief, "GET", p+":versions", ""), "undelete": a.ask(thief, "POST", p+":undelete", ""),
		"delete": a.ask(thief, "DELETE", p, ""), "destroy": a.ask(thief, "DELETE", p+"?destroy=true", ""), "a version": a.ask(thief, "GET", p+"?version=1", ""),
	} {
		a.want(what, got, 404, "NOT_FOUND")
	}
	if got := a.ask(thief, "POST", "/v1/secrets:batchGet", `{"paths":["`+canaryPath+`","`+canaryPath+`"]}`); strings.Contains(got.body, canaryValue) || !strings.Contains(got.body, "NOT_FOUND") {
		a.t.Errorf("a batch: %s", got)
	}
	q := "?scope=" + url.QueryEscape("spiffe://hexr.cloud/agent/acme/bot/*")
	for _, as := range []string{"/hexr/provisioner/acme/ci", "/hexr/broker/acme/b1", "/hexr/operator/ann", "/hexr/auditor/ben", "/hexr/scraper/prometheus", "/hexr/witness/w", "/hexr/node/n1", "/hexr/node/n9"} {
		a.want(as, a.ask(as, "GET", p+q, ""), 403, "WRONG_CLASS")
		a.want(as, a.ask(as, "POST", "/v1/secrets:batchGet", `{"paths":["`+canaryPath+`"],"scope":"x"}`), 403, "WRONG_CLASS")
	}
	for _, as := range []string{"/hexr/provisioner/acme/ci", "/hexr/operator/ann"} {
		if got := a.ask(as, "GET", p+":describe"+q, ""); got.status != 200 || strings.Contains(got.body, canaryValue) {
			a.t.Errorf("%s: %s", as, got)
		}
	}
	a.want("a provisioner of another tenant", a.ask("/hexr/provisioner/acme-corp/ci", "GET", p+":describe"+q, ""), 403, "DENIED")
	a.want("an operator never writes", a.ask("/hexr/operator/ann", "PUT", p, `{"value":"x"}`), 403, "WRONG_CLASS")
	a.want("a node never writes", a.ask("/hexr/node/n1", "DELETE", p+q, ""), 403, "WRONG_CLASS")
}
