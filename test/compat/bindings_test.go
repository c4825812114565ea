//go:build compat

package compat

import (
	"encoding/json"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	gateProvisioner = "/hexr/provisioner/gate/ci"
	gateBroker      = "/hexr/broker/gate/b1"
	gateScope       = "spiffe://hexr.cloud/agent/gate/bot/*"
	grant           = `{"refresh_token":"a-refresh-token"}`
)

// newPuts need feature level 1.
var newPuts = []*hexrv1.PutRequest{
	{Path: "object", Scope: gateScope, Value: []byte(`{"user":"bot"}`), Object: true},
	{Path: "database", Scope: gateScope, Value: []byte("a-password"), Binding: &hexrv1.Binding{
		Targets: []*hexrv1.Target{{Host: "db.example", Place: hexrv1.Place_POSTGRES, Name: "bot", Database: "app"}},
	}},
	{Path: "grant", Scope: gateScope, ExchangeSecret: []byte(grant), Binding: &hexrv1.Binding{
		Targets:  []*hexrv1.Target{{Host: "api.example", Place: hexrv1.Place_BEARER}},
		Exchange: &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: "https://id.example/token", ClientId: "id"},
	}},
}

// putNew makes the new puts with today's client. Each fails if an earlier attempt stored anything.
func (c cluster) putNew() (results []error) {
	for _, p := range newPuts {
		_, err := c.client(gateProvisioner).Put(c.t.Context(), p.GetPath(), append(p.GetValue(), p.GetExchangeSecret()...),
			client.PutOptions{Scope: p.GetScope(), Binding: p.GetBinding(), Object: p.GetObject(), Expected: new(uint64)})
		results = append(results, err)
	}
	return results
}

func (c cluster) wantNewFeaturesRefused(outdated ...string) {
	c.t.Helper()
	for _, err := range c.putNew() {
		wantUpgradeNeeded(c.t, err, outdated...)
	}
	if _, err := c.try(current(c.t), operator, "settings", "set", "vault_api", "true"); err == nil {
		c.t.Fatal("vault_api was turned on at level 0")
	}
}

// wantRawPutsRefused sends the new bindings without asking for the level, as a plain gRPC client does. A released node drops the fields
// that it does not know, and must still not store a refresh token as an API key.
func wantRawPutsRefused(n *node, want codes.Code) {
	t := n.t
	t.Helper()
	conn, err := grpc.NewClient(n.addr, grpc.WithTransportCredentials(credentials.NewTLS(n.ca.TLS(gateProvisioner))))
	check(t, err)
	defer func() { check(t, conn.Close()) }()
	for _, p := range newPuts {
		if p.GetBinding() == nil {
			continue
		}
		testcluster.Until(t, "an answer", func() bool { // this client does not retry during an election
			_, err = hexrv1.NewVaultClient(conn).Put(t.Context(), p)
			return status.Code(err) != codes.Unavailable
		})
		if status.Code(err) != want {
			t.Fatalf("%s at %s: %v, want %v", p.GetPath(), n.id, err, want)
		}
	}
}

// useNewFeatures also leaves their audit rows for the released tools to verify.
func (c cluster) useNewFeatures(n *node) {
	t, ctx, broker := c.t, c.t.Context(), c.client(gateBroker)
	t.Helper()
	for _, err := range c.putNew() {
		check(t, err)
	}
	token, err := c.client(rotator).BrokerToken(ctx, "spiffe://hexr.cloud"+gateBroker)
	check(t, err)
	_, err = broker.Use(ctx, &hexrv1.UseRequest{AgentToken: token, Path: "database", Database: "app"})
	check(t, err)
	lease, err := broker.RenewBegin(ctx, token, "grant", gateScope, 1)
	check(t, err)
	_, err = broker.RenewCommit(ctx, "grant", gateScope, lease, client.NewValue([]byte(grant)))
	check(t, err)

	if got := c.run(current(t), rotator, "get", "object", "--field", "user"); strings.TrimSpace(got) != "bot" {
		t.Errorf("the object's field is %q", got)
	}
	if got := c.run(released(t), rotator, "get", "object"); strings.TrimSpace(got) != `{"user":"bot"}` {
		t.Errorf("the released command reads the object as %q", got)
	}
	c.run(released(t), rotator, "list", "-o", "json")

	c.run(current(t), operator, "settings", "set", "vault_api", "true")
	vault := func(id, token, method, path string) (answer struct{ Auth map[string]any }) {
		testcluster.Until(t, method+" "+path, func() bool { // this node may not have applied the setting yet
			req, err := http.NewRequestWithContext(ctx, method, "https://"+n.addr+"/v1/"+path, nil)
			check(t, err)
			req.Header.Set("X-Vault-Token", token)
			resp, err := n.ca.HTTP(id).Do(req)
			check(t, err)
			defer func() { _ = resp.Body.Close() }()
			return resp.StatusCode == http.StatusOK && json.NewDecoder(resp.Body).Decode(&answer) == nil
		})
		return answer
	}
	token, _ = vault(rotator, "", http.MethodPost, "auth/cert/login").Auth["client_token"].(string)
	vault("", token, http.MethodGet, "secret/data/object")
}
