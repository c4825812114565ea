package api_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestExchangesAndDatabases follows each kind of value from a provisioner's put to a broker's use.
func TestExchangesAndDatabases(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const (
		grant, refreshed = `{"refresh_token":"first"}`, `{"refresh_token":"second"}`
		key              = "-----BEGIN RSA PRIVATE KEY-----\r\nAAAA\r\n-----END RSA PRIVATE KEY-----\r\n"
	)
	node, ctx := startNode(t), t.Context()
	broker, bot, provisioner := node.Client(brokerPath), node.Client(botPath), node.Client(provisionerPath)
	token := func() string { return agentToken(t, node.Authority, botPath, audienceOf(brokerPath)) }
	wantRefused := func(value string, o client.PutOptions, advice string) {
		t.Helper()
		o.Scope = botScope
		if _, err := provisioner.Put(ctx, "openai", []byte(value), o); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("put of %q: %v, want %q", value, err, advice)
		}
	}
	wantUsed := func(secret string, exchange *hexrv1.Exchange) client.Used {
		t.Helper()
		used, err := broker.Use(ctx, completion(token()))
		if err != nil || used.Value.Text() != "" || used.ExchangeSecret.Text() != secret || !proto.Equal(used.Exchange, exchange) {
			t.Fatalf("%+v: %v", used, err)
		}
		_, err = bot.Get(ctx, "openai")
		refused(t, "the agent's get", err, "BROKERED")
		return used
	}

	oauth := &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: "https://id.example:8443/token?p=1", ClientId: "id", Basic: true}
	node.putOpenAI(grant, &hexrv1.Binding{Targets: openAI.GetTargets(), Exchange: oauth})
	wantRefused(grant, client.PutOptions{Binding: openAI}, "would send it as an API key")
	wantRefused(`{"refresh_token":""}`, client.PutOptions{}, "hexrd connect")
	wantRefused(grant, client.PutOptions{Object: true}, "not an object")
	used := wantUsed(grant, oauth)
	lease, err := broker.RenewBegin(ctx, token(), "openai", used.Scope, used.Version)
	if err != nil {
		t.Fatal(err)
	}
	_, err = broker.RenewBegin(ctx, token(), "openai", used.Scope, used.Version)
	refused(t, "a second lease", err, "ROTATION_UNDER_WAY")
	_, err = broker.RenewCommit(ctx, "openai", used.Scope, lease, client.NewValue([]byte("{}")))
	refused(t, "a grant without a refresh token", err, "INVALID_ARGUMENT")
	if _, err = broker.RenewCommit(ctx, "openai", used.Scope, lease, client.NewValue([]byte(refreshed))); err != nil {
		t.Fatal(err)
	}
	_, err = broker.RenewBegin(ctx, token(), "openai", used.Scope, used.Version)
	refused(t, "a lease for the spent token", err, "VERSION_CONFLICT")
	wantUsed(refreshed, oauth)

	app := &hexrv1.Exchange{
		Kind: hexrv1.Exchange_GITHUB_APP, Url: "https://api.example/app/installations/2/access_tokens", ClientId: "1",
		Params: map[string]string{"repositories": "web", "permissions": "contents=read"},
	}
	node.putOpenAI(key, &hexrv1.Binding{Targets: openAI.GetTargets(), Exchange: app})
	wantRefused(realKey, client.PutOptions{}, "private key in PEM")
	node.putOpenAI(key+"\n", nil)
	wantUsed(key+"\n", app)
	if _, err := provisioner.Rotate(ctx, "openai", client.RotateOptions{Scope: botScope, Value: []byte(key)}); err != nil {
		t.Fatal(err)
	}
	wantUsed(key, app)

	database := &hexrv1.Target{Host: "db.example", Place: hexrv1.Place_POSTGRES, Name: "bot", Database: "app", Scheme: "postgres", Parameters: "a=b"}
	node.putOpenAI("pä ", &hexrv1.Binding{Targets: []*hexrv1.Target{database}})
	for _, password := range []string{"", "two\nlines", hexrv1.PlaceholderMark + "openai"} {
		wantRefused(password, client.PutOptions{}, "PostgreSQL password")
	}
	used, err = broker.Use(ctx, &hexrv1.UseRequest{AgentToken: token(), Path: "openai", Database: "app"})
	if err != nil || used.Value.Text() != "pä " || !proto.Equal(used.Target, database) {
		t.Errorf("%+v: %v", used, err)
	}
	if _, err = broker.Use(ctx, completion(token())); err == nil || !strings.Contains(err.Error(), `only the PostgreSQL database "app" at db.example`) {
		t.Errorf("an HTTP request with the password: %v", err)
	}
}
