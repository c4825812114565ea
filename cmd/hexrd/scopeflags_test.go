package main

import (
	"io"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestScopesOfForeignCallers: --tenant and --agent name scopes of the cluster's trust domain, also for a caller of another one.
func TestScopesOfForeignCallers(t *testing.T) {
	c, partner := testcluster.Start(t, 1), testcluster.NewAuthorityOf(t, testcluster.Partner)
	c.Federate(partner.CA)
	partner.Federate(c.CA)
	rule := &hexrv1.IdentityRule{Id: "spiffe://partner.example/ns/{agent}/sa/*", Class: "agent", Tenant: "partner"}
	if _, err := c.Operator.AddIdentity(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	t.Setenv(client.TrustDomainEnv, testcluster.Domain.Name())
	socket := partner.Socket("/ns/crawler/sa/default", time.Hour)
	list := func(scope ...string) int {
		args := append([]string{"list", "--addr", c.Addr(), "--socket", socket}, scope...)
		return execute(t.Context(), args, nil, io.Discard, t.Output())
	}
	testcluster.Until(t, "the node to have the partner's bundle", func() bool { return list() == 0 })
	if list("--tenant", "partner") != 0 || list("--agent", "partner/crawler") != 0 {
		t.Error("it can't list its own scopes")
	}
}
