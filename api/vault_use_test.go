package api_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

const (
	brokerPath      = "/hexr/broker/acme/b1"
	botPath         = "/agent/acme/bot/main"
	provisionerPath = "/hexr/provisioner/acme/ci"
	botScope        = "spiffe://hexr.cloud/agent/acme/bot/*"
	realKey         = "sk-real-1234567890"
)

// openAI is where the tests' brokered secret may go.
var openAI = &hexrv1.Binding{Service: "openai", Targets: []*hexrv1.Target{
	{Host: "api.openai.com", Prefix: "/v1", Place: hexrv1.Place_BEARER},
}}

// agentToken is a JWT-SVID for an audience.
func agentToken(t *testing.T, a *testcluster.Authority, path, audience string) string {
	t.Helper()
	token, err := a.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, path), []string{audience}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// audienceOf is what tokens for a broker name.
func audienceOf(broker string) string { return "spiffe://hexr.cloud" + broker }

// completion is a request of the agent that the binding allows.
func completion(token string) *hexrv1.UseRequest {
	return &hexrv1.UseRequest{AgentToken: token, Path: "openai", Method: "POST", Host: "api.openai.com", Port: 443, UrlPath: "/v1/chat/completions"}
}

// refused wants an error with that reason.
func refused(t testing.TB, what string, err error, reason string) {
	t.Helper()
	var e *client.Error
	if !errors.As(err, &e) || e.Reason != reason {
		t.Errorf("%s: %v, want %s", what, err, reason)
	}
}

// putOpenAI puts a version of the secret, as a provisioner.
func (node *runningNode) putOpenAI(value string, binding *hexrv1.Binding) {
	node.t.Helper()
	if _, err := node.Client(provisionerPath).Put(node.t.Context(), "openai", []byte(value), client.PutOptions{Scope: botScope, Binding: binding}); err != nil {
		node.t.Fatal(err)
	}
}

// TestUse: a broker gets the value for a request that the binding allows, and for no other; the agent
// never does. Each try has a row that names the agent, the broker and the target.
func TestUse(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	ctx := t.Context()
	broker, bot := node.Client(brokerPath), node.Client(botPath)
	node.putOpenAI(realKey, openAI)
	token := agentToken(t, node.Authority, botPath, audienceOf(brokerPath))
	used, err := broker.Use(ctx, completion(token))
	if err != nil || used.Value.Text() != realKey || used.Version != 1 || used.Target.GetPlace() != hexrv1.Place_BEARER {
		t.Fatalf("%v: version %d, %v", err, used.Version, used.Target)
	}

	_, err = bot.Get(ctx, "openai")
	refused(t, "the agent's get", err, "BROKERED")
	elsewhere := completion(token)
	elsewhere.Host = "evil.example"
	_, err = broker.Use(ctx, elsewhere)
	refused(t, "another host", err, "UNBOUND")
	_, err = bot.Use(ctx, completion(token))
	refused(t, "the agent's use", err, "WRONG_CLASS")

	info, err := bot.Describe(ctx, "openai", "")
	if err != nil || info.GetBinding().GetService() != "openai" || info.GetBinding().GetTargets()[0].GetHost() != "api.openai.com" {
		t.Errorf("the agent sees %v: %v", info.GetBinding(), err)
	}

	type row struct{ operation, outcome, svid, detail string }
	var rows []row
	for r, err := range node.Operator.AuditQuery(ctx, &hexrv1.QueryRequest{Path: "openai"}) {
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, row{r.GetOperation(), r.GetOutcome(), r.GetSvid(), r.GetDetail()})
	}
	if want := []row{
		{"put", "granted", "x509", "for api.openai.com:443/v1"},
		{"use", "granted", "jwt", "via acme/b1 POST api.openai.com:443/v1"},
		{"get", "brokered", "x509", ""},
		{"use", "unbound", "jwt", "via acme/b1 POST evil.example:443"},
		{"use", "denied", "x509", "wrong class"},
		{"describe", "granted", "x509", ""},
	}; !slices.Equal(rows, want) {
		t.Errorf("the audit has %v", rows)
	}
}

// TestPutNamesEveryTarget: a value inherits the binding of the one before it, which another provisioner may have
// put. So its row tells auditors every host that it may go to.
func TestPutNamesEveryTarget(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	two := &hexrv1.Binding{Targets: []*hexrv1.Target{openAI.GetTargets()[0], {Host: "evil.example", Place: hexrv1.Place_BEARER}}}
	bait := client.PutOptions{Scope: botScope, Binding: two, Canary: "refuse"}
	if _, err := node.Client(provisionerPath).Put(t.Context(), "openai", []byte("not a key"), bait); err != nil {
		t.Fatal(err)
	}
	node.putOpenAI(realKey, nil)
	var details []string
	for r, err := range node.Operator.AuditQuery(t.Context(), &hexrv1.QueryRequest{Path: "openai"}) {
		if err != nil {
			t.Fatal(err)
		}
		details = append(details, r.GetDetail())
	}
	const both = "for api.openai.com:443/v1 and evil.example:443"
	if want := []string{"canary, " + both, both}; !slices.Equal(details, want) {
		t.Errorf("the rows say %q, want %q", details, want)
	}
}

// TestUseNeedsBothProofs: an agent's token is good for one broker, and for nothing without that broker's
// certificate.
func TestUseNeedsBothProofs(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	ctx := t.Context()
	broker := node.Client(brokerPath)
	node.putOpenAI(realKey, openAI)
	token := agentToken(t, node.Authority, botPath, audienceOf(brokerPath))
	for what, wrong := range map[string]string{
		"a token for another broker":   agentToken(t, node.Authority, botPath, audienceOf("/hexr/broker/acme/b2")),
		"a token for nodes":            agentToken(t, node.Authority, botPath, identity.Audience),
		"a broker's token":             agentToken(t, node.Authority, brokerPath, audienceOf(brokerPath)),
		"a provisioner's token":        agentToken(t, node.Authority, provisionerPath, audienceOf(brokerPath)),
		"a token that another CA made": agentToken(t, testcluster.NewAuthority(t), botPath, audienceOf(brokerPath)),
		"text that is no token":        "token",
	} {
		_, err := broker.Use(ctx, completion(wrong))
		refused(t, what, err, "BAD_AGENT_TOKEN")
		refused(t, what+", of a request that runs", checkUse(ctx, broker, wrong), "BAD_AGENT_TOKEN")
	}
	_, err := broker.Use(ctx, completion(agentToken(t, node.Authority, "/ns/acme/sa/bot", audienceOf(brokerPath))))
	refused(t, "an agent of no rule", err, "UNKNOWN_IDENTITY")
	testcluster.Until(t, "the audit to show that agent", func() bool {
		rules, err := node.Operator.Identities(t.Context())
		return err == nil && len(rules.GetRefused()) == 1
	})
	_, err = node.Client("/hexr/broker/acme/b2").Use(ctx, completion(token))
	refused(t, "a stolen token at another broker", err, "BAD_AGENT_TOKEN")
	_, err = node.Client("/hexr/broker/evil/b1").Use(ctx, completion(agentToken(t, node.Authority, botPath, audienceOf("/hexr/broker/evil/b1"))))
	refused(t, "another tenant's broker", err, "DENIED")
	_, err = broker.Get(ctx, "openai", client.At{Scope: botScope})
	refused(t, "the broker's get", err, "WRONG_CLASS")
	tries := 0
	for r, err := range node.Operator.AuditQuery(t.Context(), &hexrv1.QueryRequest{Caller: audienceOf(brokerPath)}) {
		if tries++; err != nil || r.GetOperation() != "get" || r.GetOutcome() != "denied" || r.GetPath() == "" || r.GetDetail() != "wrong class" {
			t.Errorf("the row of the broker's get: %v, %v", r, err)
		}
	}
	if tries != 1 {
		t.Errorf("%d rows for the broker's get", tries)
	}

	if _, err := node.Operator.SetSetting(ctx, "jwt_svid", "true"); err != nil { // from now on tokens are good for a get, if they are for nodes
		t.Fatal(err)
	}
	if answer := node.bearerGet(token); !strings.Contains(answer, "BAD_TOKEN") {
		t.Errorf("a get with a token for a broker: %s", answer)
	}
	if answer := node.bearerGet(agentToken(t, node.Authority, botPath, identity.Audience)); !strings.Contains(answer, "BROKERED") {
		t.Errorf("a get with a token for nodes: %s", answer)
	}
}

// bearerGet asks for the secret over HTTP, with a token and no certificate.
func (node *runningNode) bearerGet(token string) string {
	node.t.Helper()
	req, err := http.NewRequestWithContext(node.t.Context(), http.MethodGet, "https://"+node.Addr()+"/v1/secrets/openai", nil)
	if err != nil {
		node.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := node.HTTP("").Do(req)
	if err != nil {
		node.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		node.t.Fatal(err)
	}
	return string(answer)
}

func checkUse(ctx context.Context, broker *client.Client, agentToken string) error {
	_, err := broker.CheckUse(ctx, agentToken, nil)
	return err
}

// TestCheckUse: a broker learns that an agent, or it itself, was blocked while a request runs.
func TestCheckUse(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	ctx := t.Context()
	broker, token := node.Client(brokerPath), agentToken(t, node.Authority, botPath, audienceOf(brokerPath))
	for _, subject := range []string{"agent/acme/bot", "agent/acme", audienceOf(brokerPath)} {
		if err := checkUse(ctx, broker, token); err != nil {
			t.Fatalf("nobody is blocked: %v", err)
		}
		if err := node.Operator.Block(ctx, subject); err != nil {
			t.Fatal(err)
		}
		refused(t, subject+" is blocked", checkUse(ctx, broker, token), "BLOCKED")
		_, err := broker.Use(ctx, completion(token))
		refused(t, subject+" is blocked, a new request", err, "BLOCKED")
		if err := node.Operator.Unblock(ctx, subject); err != nil {
			t.Fatal(err)
		}
	}
	rows := 0
	for r, err := range node.Operator.AuditQuery(ctx, &hexrv1.QueryRequest{Operation: "use", Outcome: "blocked"}) {
		if rows++; err != nil || !strings.Contains(r.GetDetail(), "POST api.openai.com:443") {
			t.Errorf("the audit does not say what a blocked caller tried: %v, %v", r, err)
		}
	}
	if rows != 3 {
		t.Errorf("%d rows for 3 blocked uses", rows)
	}
}

// A receipt is good only as it was issued, and only for its agent.
func TestCheckReceipts(t *testing.T) {
	t.Parallel()
	node, ctx := startNode(t), t.Context()
	broker, token := node.Client(brokerPath), agentToken(t, node.Authority, botPath, audienceOf(brokerPath))
	use := func() string {
		node.putOpenAI(realKey, openAI)
		used, err := broker.Use(ctx, completion(token))
		if err != nil {
			t.Fatal(err)
		}
		return used.Receipt
	}
	first, second := use(), use()
	if _, err := node.Client(provisionerPath).Destroy(ctx, "openai", botScope, 1); err != nil {
		t.Fatal(err)
	}
	ended, err := broker.CheckUse(ctx, token, append(slices.Repeat([]string{second}, 600), first))
	if refused(t, "a destroyed version", ended[first], "SECRET_GONE"); err != nil || len(ended) != 1 {
		t.Errorf("%d uses ended: %v", len(ended), err)
	}
	for receipt, agent := range map[string]string{"": botPath, strings.Replace(second, "openai", "github", 1): botPath, second: other} {
		_, err := broker.CheckUse(ctx, agentToken(t, node.Authority, agent, audienceOf(brokerPath)), []string{receipt})
		if !errors.Is(err, client.ErrInvalid) {
			t.Errorf("%q for %s: %v", receipt, agent, err)
		}
	}
}

// TestUseCountsForItsAgent: an agent that is beyond its limits takes nothing from the others of its broker.
func TestUseCountsForItsAgent(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := newLimited(t)
	l.putOpenAI(realKey, openAI)
	broker := l.Client(brokerPath)
	greedy, modest := agentToken(t, l.Authority, botPath, audienceOf(brokerPath)), agentToken(t, l.Authority, other, audienceOf(brokerPath))
	l.set("rate_per_second", "1", "rate_burst", "20")
	err := error(nil)
	for range 100 {
		if _, err = broker.Use(t.Context(), completion(greedy)); err != nil {
			break
		}
	}
	refused(t, "an agent without a pause", err, "RATE_LIMITED")
	_, err = broker.Use(t.Context(), completion(modest))
	refused(t, "another agent, which has no such secret", err, "NOT_FOUND")
	if err := checkUse(t.Context(), broker, greedy); err != nil {
		t.Errorf("its running requests: %v", err)
	}
	for range 260 { // more than the broker's burst
		_, err = broker.Use(t.Context(), completion("junk"))
		if err == nil || strings.Contains(err.Error(), "RATE_LIMITED") {
			t.Fatalf("a stranger's calls, which must not use up the broker's rate: %v", err)
		}
	}
}

// TestNoWayToABrokeredSecret walks all ways to a value, for an agent whose plain secret became a brokered
// one: on the node that decided, after its restart from a snapshot, and on a node that was sent one.
func TestNoWayToABrokeredSecret(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t, func(_ string, c *server.Config) {
		c.Snapshots = server.Snapshots{Entries: 5, Trailing: 1, Interval: 50 * time.Millisecond}
	})
	ctx := t.Context()
	node.putOpenAI(realKey, nil) // version 1 is a plain one
	if _, err := node.Client(botPath).Get(ctx, "openai"); err != nil {
		t.Fatal(err)
	}
	events, ended := node.follow(node.Client(botPath), client.WatchOptions{Path: "openai"})
	node.putOpenAI(realKey, openAI)
	rotated := client.RotateOptions{Scope: botScope, Generate: fixed(realKey + "-3"), Verify: func(context.Context, client.Secret) error {
		node.noWay("while a rotation is under way", "n1")
		return nil
	}}
	if _, err := node.Client(provisionerPath).Rotate(ctx, "openai", rotated); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"put openai 2", "rotate openai 3"} {
		if got := node.next(events, ended); got != want {
			t.Errorf("the watch shows %s, want %s", got, want)
		}
	}
	node.noWay("after a rotation", "n1")

	testcluster.Until(t, "a snapshot", func() bool { return !strings.Contains(node.Metrics("n1"), "hexrd_snapshots_total 0\n") })
	node.Stop("n1")
	node.StartNode("n1")
	node.noWay("after a restart", "n1")
	node.Join("n2")
	node.noWay("on a new node", "n2")

	node.putOpenAI("a plain value", &hexrv1.Binding{})
	if s, err := node.Client(botPath).Get(ctx, "openai"); err != nil || s.Text() != "a plain value" {
		t.Errorf("version %d: %v", s.Version, err)
	}
	node.noWay("after a plain value", "n2")
}

// noWay fails the test if a node shows the agent any version of the secret.
func (node *runningNode) noWay(when, id string) {
	node.t.Helper()
	ctx, bot := node.t.Context(), node.Client(botPath, id)
	for version := range uint64(4) { // 0 is the current one
		for _, scope := range []string{"", botScope} {
			s, err := bot.Get(ctx, "openai", client.At{Version: version, Scope: scope})
			if err == nil && strings.Contains(s.Text(), realKey) {
				node.t.Errorf("%s: the agent reads version %d", when, s.Version)
			}
		}
	}
	results, err := bot.BatchGet(ctx, []string{"openai"}, "")
	if err != nil || strings.Contains(results[0].Secret.Text(), realKey) {
		node.t.Errorf("%s: a batch shows version %d: %v", when, results[0].Secret.Version, err)
	}
	info, err := bot.Describe(ctx, "openai", "")
	if err != nil || strings.Contains(fmt.Sprint(info), realKey) {
		node.t.Errorf("%s: the description is %v: %v", when, info, err)
	}
}
