package system

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// bearer is an HTTP client with nothing but what `hexrd dev exec` sets: a token,
// HEXR_VAULT_URL and HEXR_CA_FILE.
type bearer struct {
	t              *testing.T
	http           *http.Client
	url, ca, token string
}

func newBearer(t *testing.T, dir, id string) *bearer {
	t.Helper()
	r := newScript(t, dir).try(id, "sh", "-c", `echo "$HEXR_VAULT_URL"; echo "$HEXR_CA_FILE"; exec "$0" jwt`, binary(t))
	if r.code != 0 {
		t.Fatalf("exit code %d: %s", r.code, r.stderr)
	}
	lines := strings.Split(strings.TrimSpace(r.stdout), "\n")
	if len(lines) != 3 || strings.Count(lines[2], ".") != 2 {
		t.Fatalf("not a URL, a file and a token, but %d lines", len(lines))
	}
	b := &bearer{t: t, url: lines[0], ca: lines[1], token: lines[2]}
	pem, err := os.ReadFile(b.ca)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		t.Fatalf("%s holds no certificate", b.ca)
	}
	b.http = &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	return b
}

// call asks the node of a URL; empty: that of HEXR_VAULT_URL. During an election it retries, as docs/api.md says.
func (b *bearer) call(method, node, path, body string) (status int, answer string) {
	b.t.Helper()
	key := rand.Text()
	testcluster.Until(b.t, "an available node", func() bool {
		status, answer = b.send(method, node, path, body, key)
		return status != http.StatusServiceUnavailable
	})
	return status, answer
}

func (b *bearer) send(method, node, path, body, idempotencyKey string) (int, string) {
	b.t.Helper()
	if node == "" {
		node = b.url
	}
	req, err := http.NewRequestWithContext(b.t.Context(), method, node+path, strings.NewReader(body))
	if err != nil {
		b.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+b.token)
	req.Header.Set("Idempotency-Key", idempotencyKey)
	resp, err := b.http.Do(req)
	if err != nil {
		b.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return resp.StatusCode, string(answer)
}

func (b *bearer) want(method, node, path, body string, status int, piece string) {
	b.t.Helper()
	if got, answer := b.call(method, node, path, body); got != status || !strings.Contains(answer, piece) {
		b.t.Errorf("%s %s: %d %s, not %d with %q", method, path, got, answer, status, piece)
	}
}

// TestJWTSVIDs: an HTTP client with nothing but a token puts, gets, lists and
// deletes through every node of a dev cluster; the token ends with its key; no
// file and no log of the nodes has one.
func TestJWTSVIDs(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startCluster(t, "--log-level", "debug")
	dir := c.Dir
	b := newBearer(t, dir, "acme/bot")
	const path = "/v1/secrets/api-keys/openai"
	b.want("PUT", "", path, `{"value":"sk-1"}`, 200, `"version":1`)
	for _, addr := range c.Addresses() {
		b.want("GET", "https://"+addr, path, "", 200, `"value":"sk-1"`)
		_, port, _ := strings.Cut(addr, ":")
		b.want("GET", "https://localhost:"+port, "/v1/secrets?prefix=api", "", 200, `"paths":["api-keys/openai"]`)
	}
	curl(t, b, path)
	b.want("DELETE", "", path, "", 200, `"version":1`)
	b.want("GET", "", path, "", 404, "NOT_FOUND")

	stranger := newBearer(t, dir, "evil/bot")
	stranger.want("GET", "", path, "", 404, "NOT_FOUND")
	operator := newBearer(t, dir, "/hexr/operator/ann")
	operator.want("GET", "", "/v1/cluster/members", "", 401, "JWT_SVID_NOT_FOR_THIS_CLASS")
	wide := *b
	wide.token = strings.TrimSpace(newScript(t, dir).run("acme/bot", 0, "jwt", "--audience", "db").stdout)
	wide.want("GET", "", "/v1/whoami", "", 401, "BAD_TOKEN")

	// One entry turned the setting jwt_svid on, and each row names the kind of SVID.
	auditor := c.Client("/hexr/auditor/ben")
	rows := map[string]int{}
	for r, err := range auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{PageSize: 1000}) {
		if err != nil {
			t.Fatal(err)
		}
		if r.GetOutcome() == "replayed" { // its request ID has a row already
			continue
		}
		rows[r.GetOperation()+" "+r.GetSvid()]++
		if strings.HasPrefix(r.GetDetail(), "jwt_svid") {
			rows["turned on"]++
		}
	}
	if rows["turned on"] != 1 || rows["put jwt"] != 1 || rows["get jwt"] < 4 || rows["delete jwt"] != 1 {
		t.Errorf("rows: %v", rows)
	}

	// The token stays valid after one rotation of the signing key. After two, no node accepts it.
	tokens := []string{b.token, stranger.token, operator.token, wide.token}
	rotate := func() {
		t.Helper()
		if err := c.RotateJWTKey(); err != nil {
			t.Fatal(err)
		}
		fresh := newBearer(t, dir, "acme/bot")
		tokens = append(tokens, fresh.token)
		for _, addr := range c.Addresses() {
			testcluster.Until(t, "a token of the new key to be taken", func() bool {
				status, _ := fresh.call("GET", "https://"+addr, "/v1/whoami", "")
				return status == http.StatusOK
			})
		}
	}
	rotate()
	for _, addr := range c.Addresses() {
		b.want("GET", "https://"+addr, "/v1/whoami", "", 200, `"svid":"jwt"`)
	}
	rotate()
	for _, addr := range c.Addresses() {
		b.want("GET", "https://"+addr, "/v1/whoami", "", 401, "BAD_TOKEN")
	}
	for _, token := range tokens {
		for part := range strings.SplitSeq(token, ".") {
			if len(part) > 50 { // skip the header, which all tokens share
				nowhere(t, filepath.Join(dir, "nodes"), part)
			}
		}
	}
}

// TestJWTBundleFile: nodes without a Workload API verify JWT-SVIDs with the keys in a file.
func TestJWTBundleFile(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	bundle, err := ca.JWTBundle()
	if err != nil {
		t.Fatal(err)
	}
	keys, err := bundle.Marshal()
	file := filepath.Join(t.TempDir(), "jwks.json")
	if err = errors.Join(err, os.WriteFile(file, keys, 0o600)); err != nil {
		t.Fatal(err)
	}
	c := newByHand(t, []*testcluster.Authority{ca}, func(n *handNode) {
		ca.Files(n.dir, "/hexr/node/"+n.id, time.Hour)
		n.flags = []string{"--jwt-bundle", file}
	})
	if _, err := c.client("/hexr/operator/ann", c.nodes[0].addr).SetSetting(t.Context(), "jwt_svid", "true"); err != nil {
		t.Fatal(err)
	}
	token, err := ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, handBot), []string{identity.Audience}, 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	b := &bearer{t: t, url: "https://" + c.nodes[0].addr, token: token, http: ca.HTTP("")}
	testcluster.Until(t, "the token to be taken", func() bool {
		status, answer := b.call("GET", "", "/v1/whoami", "")
		return status == http.StatusOK && strings.Contains(answer, `"svid":"jwt"`)
	})
}

// curl runs the documented curl command, if curl is installed.
func curl(t *testing.T, b *bearer, path string) {
	t.Helper()
	program, err := exec.LookPath("curl")
	if err != nil {
		return
	}
	cmd := exec.CommandContext(t.Context(), program, "--silent", "--show-error", "--retry", "7", "--config", "-", "--cacert", b.ca, b.url+path)
	cmd.Stdin = strings.NewReader(`header = "Authorization: Bearer ` + b.token + `"`)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), `"value":"sk-1"`) {
		t.Errorf("curl: %v: %s", err, out)
	}
}
