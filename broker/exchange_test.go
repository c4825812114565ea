package broker

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// exchanger answers as OpenAI and Anthropic do, and verifies tokens with the cluster's published keys.
type exchanger struct {
	keys      jose.JSONWebKeySet
	exchanges int
}

func (e *exchanger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/oauth/token" && r.URL.Path != "/v1/oauth/token" {
		if r.Header.Get("Authorization") != "Bearer access-1234567890" || r.Header.Get("X-Api-Key") != "" ||
			r.Host == "api.anthropic.com" && !strings.Contains(strings.Join(r.Header.Values("Anthropic-Beta"), ","), "oauth-2025-04-20") {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = fmt.Fprint(w, "it answers ", r.Header.Get("Authorization"))
		return
	}
	var asked map[string]string
	var claims jwt.Claims
	err := json.NewDecoder(r.Body).Decode(&asked)
	if err == nil {
		var token *jwt.JSONWebToken
		if token, err = jwt.ParseSigned(asked["subject_token"]+asked["assertion"], []jose.SignatureAlgorithm{jose.RS256}); err == nil {
			err = token.Claims(e.keys, &claims)
		}
	}
	audience := map[string]string{"auth.openai.com": "https://api.openai.com/v1", "api.anthropic.com": "https://api.anthropic.com"}[r.Host]
	if err != nil || claims.Subject != "spiffe://hexr.cloud"+agentPath || !claims.Audience.Contains(audience) || asked["service_account_id"] != "account" {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = fmt.Fprint(w, `{"error":"invalid_grant","error_description":"secret text"}`)
		return
	}
	e.exchanges++
	_, _ = fmt.Fprint(w, `{"access_token":"access-1234567890","expires_in":600}`)
}

// TestCloudRoles: where a role is in place of a key, the program sends what it ever did. The broker
// exchanges the cluster's token at the service, and the program sees neither token.
func TestCloudRoles(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := &stage{Cluster: testcluster.Start(t, 1), services: startServices(t, "api.openai.com", "auth.openai.com", "api.anthropic.com")}
	service := &exchanger{keys: s.issuer(t)}
	s.services.answers(t, service.ServeHTTP)
	s.socket = s.startBroker(t, s.services.upstream())
	s.base = s.startFront(t, agentPath, front.Config{Key: "KEY"}) + "/KEY"
	role := func(provider, account string, more ...string) *hexrv1.CloudRole {
		r := &hexrv1.CloudRole{Provider: provider, Settings: map[string]string{"service_account_id": account}}
		for _, name := range more {
			r.Settings[name] = "id"
		}
		return r
	}
	put := func(path string, r *hexrv1.CloudRole) {
		t.Helper()
		if _, err := s.Client("/hexr/provisioner/acme/ci").Put(t.Context(), path, nil, client.PutOptions{Scope: ownScope, Role: r}); err != nil {
			t.Fatal(err)
		}
	}
	put("api-keys/openai", role("openai", "account", "identity_provider_id"))
	put("api-keys/anthropic", role("anthropic", "account", "federation_rule_id", "organization_id"))
	put("wrong", role("openai", "another", "identity_provider_id"))
	ask := func(header, path, url string) reply {
		t.Helper()
		r := request(t, http.MethodPost, s.base+url, "{}")
		r.Header.Del("Authorization")
		r.Header.Set(header, wire.Placeholder(path))
		return send(t, r)
	}
	for range 3 {
		if got := ask("Authorization", "api-keys/openai", "/api.openai.com/v1/responses"); got.status != 200 || got.body != "it answers Bearer *****************" {
			t.Errorf("openai: %d %s", got.status, got.body)
		}
	}
	if got := ask("X-Api-Key", "api-keys/anthropic", "/api.anthropic.com/v1/messages"); got.status != 200 {
		t.Errorf("anthropic: %d %s", got.status, got.body)
	}
	if service.exchanges != 2 {
		t.Errorf("%d exchanges for four requests to two services", service.exchanges)
	}
	if got := ask("Authorization", "wrong", "/api.openai.com/v1/responses"); got.reason != "EXCHANGE" || !strings.Contains(got.body, "(invalid_grant)") || strings.Contains(got.body, "secret text") {
		t.Errorf("a role that the service refuses: %d %s", got.status, got.body)
	}
	const pod = "/ns/acme/sa/bot"
	s.base = s.startFront(t, pod, front.Config{Key: "KEY"}) + "/KEY"
	for _, step := range []struct {
		rule   *hexrv1.IdentityRule
		reason string
	}{
		{&hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/ns/{tenant}/sa/{agent}", Class: "agent"}, ""},
		// The service trusts the process main alone. The access token of that one must not serve another.
		{&hexrv1.IdentityRule{Id: "spiffe://hexr.cloud" + pod, Class: "agent", Tenant: "acme", Agent: "bot", Process: "other"}, "EXCHANGE"},
	} {
		if _, err := s.Operator.AddIdentity(t.Context(), step.rule); err != nil {
			t.Fatal(err)
		}
		if got := ask("Authorization", "api-keys/openai", "/api.openai.com/v1/responses"); got.reason != step.reason {
			t.Errorf("under the rule %s: %d %s", step.rule.GetId(), got.status, got.body)
		}
	}
	s.services.take()
	s.refused(t, "another host", ask("Authorization", "api-keys/openai", "/api.anthropic.com/v1/messages"), "UNBOUND")
	if err := s.Operator.Block(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	s.refused(t, "a blocked agent", ask("Authorization", "api-keys/openai", "/api.openai.com/v1/responses"), "BLOCKED")
}

// issuer lets the cluster sign tokens, and returns its published keys.
func (s *stage) issuer(t *testing.T) (keys jose.JSONWebKeySet) {
	t.Helper()
	if _, err := s.Operator.SetSetting(t.Context(), "issuer", "https://tokens.example.com"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Operator.RotateKeys(t.Context(), "signing"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the signing key to sign", func() bool {
		all, err := s.Operator.KeysStatus(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		last := all[len(all)-1]
		return last.GetState() == "active" && json.Unmarshal([]byte(`{"keys":[`+last.GetJwk()+`]}`), &keys) == nil
	})
	return keys
}
