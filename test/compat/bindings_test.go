//go:build compat

package compat

import (
	"net/http"
	"slices"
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

// level1Puts need feature level 1.
var level1Puts = []*hexrv1.PutRequest{
	{Path: "object", Scope: gateScope, Value: []byte(`{"user":"bot"}`), Object: true},
	{Path: "database", Scope: gateScope, Value: []byte("a-password"), Binding: &hexrv1.Binding{
		Targets: []*hexrv1.Target{{Host: "db.example", Place: hexrv1.Place_POSTGRES, Name: "bot", Database: "app"}},
	}},
	{Path: "grant", Scope: gateScope, ExchangeSecret: []byte(grant), Binding: &hexrv1.Binding{
		Targets:  []*hexrv1.Target{{Host: "api.example", Place: hexrv1.Place_BEARER}},
		Exchange: &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: "https://id.example/token", ClientId: "id"},
	}},
}

// putInto makes one of level1Puts for an agent, with today's client. It fails if an earlier attempt stored anything.
func (c cluster) putInto(tenant, name string, p *hexrv1.PutRequest) error {
	_, err := c.client(provisioner(tenant)).Put(c.t.Context(), p.GetPath(), slices.Concat(p.GetValue(), p.GetExchangeSecret()),
		client.PutOptions{Scope: domain + agent(tenant, name+"/*"), Binding: p.GetBinding(), Object: p.GetObject(), Expected: new(uint64)})
	return err
}

func (c cluster) wantLevel1Refused(outdated ...string) {
	c.t.Helper()
	wantUpgradeNeeded(c.t, c.rotateWithLabels(), outdated...)
	for _, p := range level1Puts {
		wantUpgradeNeeded(c.t, c.putInto("gate", "bot", p), outdated...)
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
	for _, p := range level1Puts {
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

// useLevel1 also leaves audit rows for the released tools to verify.
func (c cluster) useLevel1() {
	t, ctx, broker := c.t, c.t.Context(), c.client(gateBroker)
	t.Helper()
	for _, p := range level1Puts {
		check(t, c.putInto("gate", "bot", p))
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
	c.vault("", c.vaultToken(rotator), http.MethodGet, "secret/data/object", "")
}
