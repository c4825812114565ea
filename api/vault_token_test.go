package api_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/issuer"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const (
	tokensURL = "https://tokens.acme.example/hexrd"
	reports   = "arn:aws:iam::123456789012:role/reports"
)

// tokenCluster is three nodes that issue tokens for cloud roles.
type tokenCluster struct {
	*testcluster.Cluster
	t *testing.T
}

func startIssuer(t *testing.T) tokenCluster {
	t.Helper()
	c := tokenCluster{testcluster.Start(t, 3), t}
	if _, err := c.Operator.SetSetting(t.Context(), "issuer", tokensURL); err != nil {
		t.Fatal(err)
	}
	c.newKey()
	testcluster.Until(t, "the first key to sign by itself", func() bool {
		return c.keys()[0].GetState() == "active"
	})
	return c
}

// newKey begins a rotation, and waits until all members hold the new key.
func (c tokenCluster) newKey() string {
	c.t.Helper()
	made, err := c.Operator.RotateKeys(c.t.Context(), "signing")
	if err != nil {
		c.t.Fatal(err)
	}
	testcluster.Until(c.t, "all members to hold the signing key", func() bool {
		k := c.keys()
		return k[len(k)-1].GetJwk() != ""
	})
	return made[0].GetId()
}

// keys are the signing keys.
func (c tokenCluster) keys() (signing []*hexrv1.Key) {
	c.t.Helper()
	keys, err := c.Operator.KeysStatus(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	for _, k := range keys {
		if k.GetKind() == "signing" {
			signing = append(signing, k)
		}
	}
	return signing
}

func (c tokenCluster) putRole(path string) {
	c.t.Helper()
	role := &hexrv1.CloudRole{Provider: "aws", Settings: map[string]string{"role_arn": reports, "region": "eu-west-1"}}
	if _, err := c.Client(provisionerPath).Put(c.t.Context(), path, nil, client.PutOptions{Scope: botScope, Role: role}); err != nil {
		c.t.Fatal(err)
	}
}

// claims are what the tests look at in a token.
type claims struct {
	jwt.Claims
	Tenant   string `json:"tenant"`
	Agent    string `json:"agent"`
	Process  string `json:"process"`
	Role     string `json:"role"`
	AuditRow uint64 `json:"audit_row"`
	Session  int    `json:"https://aws.amazon.com/session_duration"`
}

// verify does what a cloud does: it knows the exported files alone.
func (c tokenCluster) verify(token string) (kid string, got claims) {
	c.t.Helper()
	dir := c.t.TempDir()
	documents, err := issuer.Get(c.t.Context(), c.Operator)
	if err != nil {
		c.t.Fatal(err)
	}
	if err := documents.Write(dir); err != nil {
		c.t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, ".well-known", "jwks.json"))
	if err != nil {
		c.t.Fatal(err)
	}
	var keys jose.JSONWebKeySet
	if err := json.Unmarshal(text, &keys); err != nil {
		c.t.Fatal(err)
	}
	parsed, err := jwt.ParseSigned(token, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil {
		c.t.Fatal(err)
	}
	if err := parsed.Claims(keys, &got); err != nil {
		c.t.Fatalf("the published keys do not verify the token: %v", err)
	}
	if err := got.Validate(jwt.Expected{Issuer: tokensURL, AnyAudience: jwt.Audience{reports}}); err != nil {
		c.t.Error(err)
	}
	return parsed.Headers[0].KeyID, got
}

// TestCloudTokens: every node issues tokens that the published keys verify, also without the leader that
// was; each has its audit row, and names it.
func TestCloudTokens(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startIssuer(t)
	c.putRole("cloud/aws")
	rows := map[uint64]bool{}
	issue := func(node string) {
		t.Helper()
		issued, err := c.Client(botPath, node).IssueToken(t.Context(), "cloud/aws", "")
		if err != nil {
			t.Fatalf("%s: %v", node, err)
		}
		_, got := c.verify(issued.Token.Text())
		want := claims{Claims: got.Claims, Tenant: "acme", Agent: "bot", Process: "main", Role: "cloud/aws", AuditRow: got.AuditRow, Session: 1200}
		if got.Subject != "spiffe://hexr.cloud"+botPath || got.ID != "" || got.Tenant != want.Tenant || got.Agent != want.Agent ||
			got.Process != want.Process || got.Role != want.Role || got.Session != want.Session {
			t.Errorf("%s: the token says %+v", node, got)
		}
		if life := got.Expiry.Time().Sub(got.IssuedAt.Time()); life != 15*time.Minute || !issued.ExpiresAt.Truncate(time.Second).Equal(got.Expiry.Time()) {
			t.Errorf("the token lives for %v, until %v", life, issued.ExpiresAt)
		}
		if issued.Role.GetSettings()["region"] != "eu-west-1" || issued.Role.GetAudience() != reports {
			t.Errorf("it comes with the role %v", issued.Role)
		}
		rows[got.AuditRow] = true
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		issue(node)
	}
	leader := c.Leader()
	c.Stop(leader)
	for _, node := range []string{"n1", "n2", "n3"} {
		if node != leader {
			issue(node)
		}
	}
	if len(rows) != 5 {
		t.Fatalf("5 tokens name %d rows", len(rows))
	}
	requests := map[string]bool{} // a request whose answer an election lost has a row too
	for _, r := range c.Granted("token.issue") {
		if requests[r.GetRequestId()] || r.GetPath() != "cloud/aws" || r.GetDetail() != "role of aws for "+reports {
			t.Errorf("the audit has %v", r)
		}
		requests[r.GetRequestId()] = true
		delete(rows, r.GetIndex())
	}
	if len(rows) > 0 {
		t.Errorf("tokens name rows that the audit lacks: %v", rows)
	}
}

// TestWhoGetsTokens: an agent that may read the role, and nobody who is blocked.
func TestWhoGetsTokens(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startIssuer(t)
	ctx := t.Context()
	c.putRole("cloud/aws")
	bot := c.Client(botPath)
	if _, err := bot.Put(ctx, "key", []byte("sk-1"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for what, try := range map[string]struct{ who, path, scope, reason string }{
		"another agent":             {"/agent/acme/other/main", "cloud/aws", "", "NOT_FOUND"},
		"another agent, that knows": {"/agent/acme/other/main", "cloud/aws", botScope, "DENIED"},
		"another tenant":            {"/agent/evil/bot/main", "cloud/aws", botScope, "DENIED"},
		"the provisioner":           {provisionerPath, "cloud/aws", botScope, "WRONG_CLASS"},
		"a secret that is no role":  {botPath, "key", "", "NO_CLOUD_ROLE"},
	} {
		_, err := c.Client(try.who).IssueToken(ctx, try.path, try.scope)
		refused(t, what, err, try.reason)
	}
	_, err := bot.Get(ctx, "cloud/aws")
	refused(t, "a get of the role", err, "CLOUD_ROLE")
	role := &hexrv1.CloudRole{Provider: "aws", Settings: map[string]string{"role_arn": "arn:aws:iam::1:role/admin"}}
	_, err = bot.Put(ctx, "mine", nil, client.PutOptions{Role: role})
	refused(t, "an agent's own role", err, "DENIED")
	_, err = bot.Put(ctx, "cloud/aws", []byte("mine"), client.PutOptions{})
	refused(t, "an agent's put over the role", err, "DENIED")

	// A signature costs a node what many reads do, and its caller pays for that.
	for name, value := range map[string]string{"rate_per_second": "1", "rate_burst": "20"} {
		if _, err := c.Operator.SetSetting(ctx, name, value); err != nil {
			t.Fatal(err)
		}
	}
	greedy, tokens := c.Client("/agent/acme/bot/greedy", "n1"), 0
	for err = nil; err == nil && tokens < 20; tokens++ {
		_, err = greedy.IssueToken(ctx, "cloud/aws", "")
	}
	if refused(t, "tokens without a pause", err, "RATE_LIMITED"); tokens < 2 || tokens > 5 {
		t.Errorf("try %d was refused", tokens)
	}
	if err := c.Operator.Block(ctx, "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		_, err := c.Client(botPath, node).IssueToken(ctx, "cloud/aws", "")
		refused(t, "the blocked agent at "+node, err, "BLOCKED")
	}
}

// TestSigningKeyRotation: a new key is published beside the old one, which signs for another day; if the
// old one leaked, the new one signs at once and the old one is not published any more.
func TestSigningKeyRotation(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startIssuer(t)
	ctx := t.Context()
	c.putRole("cloud/aws")
	signs := func() string {
		t.Helper()
		issued, err := c.Client(botPath).IssueToken(ctx, "cloud/aws", "")
		if err != nil {
			t.Fatal(err)
		}
		kid, _ := c.verify(issued.Token.Text())
		return kid
	}
	published := func() (n int) {
		for _, k := range c.keys() {
			if k.GetJwk() != "" {
				n++
			}
		}
		return n
	}
	first := signs()
	second := c.newKey()
	if published() != 2 || c.keys()[1].GetState() != "pending" {
		t.Errorf("before the activation: %v", c.keys())
	}
	activated, err := c.Operator.ActivateKey(ctx, second, false)
	if err != nil {
		t.Fatal(err)
	}
	if wait := time.Until(activated.GetActivatedAt().AsTime()); wait < 23*time.Hour || wait > 25*time.Hour {
		t.Errorf("the new key signs in %v", wait)
	}
	if signs() != first || published() != 2 {
		t.Errorf("after the activation: %v", c.keys())
	}
	_, err = c.Operator.ActivateKey(ctx, second, false)
	refused(t, "an activation again", err, "KEY_NOT_READY")

	third := c.newKey()
	if _, err := c.Operator.ActivateKey(ctx, third, true); err != nil {
		t.Fatal(err)
	}
	if now := signs(); now == first || published() != 1 {
		t.Errorf("after a leak %s signs: %v", now, c.keys())
	}
}
