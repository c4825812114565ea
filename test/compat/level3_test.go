//go:build compat

package compat

import (
	"errors"
	"net/http"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// limited is the agent whose key has a limit.
func limited(tenant string) string { return agent(tenant, "limited/main") }

func useOfLimitedKey(method string) *hexrv1.UseRequest {
	return &hexrv1.UseRequest{Path: "github", Method: method, Host: "api.github.com", Port: 443, UrlPath: "/user", BrokerLevel: 2}
}

// fillLevel3 stores a read-only key with a cap, and a count of its uses. Every put also fills the index of scopes.
func (c cluster) fillLevel3(tenant string) {
	for _, args := range []string{"put github --broker github --file " + writeFile(c.t, apiKey), "limit github --requests 100/month --read-only"} {
		c.run(released(c.t), provisioner(tenant), append(strings.Fields(args), "--agent", tenant+"/limited")...)
	}
	c.use(limited(tenant), brokerOf(tenant), useOfLimitedKey(http.MethodGet))
}

// wantReadOnly checks that fillLevel3's key still refuses a write. A refusal does not change its count.
func (c cluster) wantReadOnly(tenant string) {
	req := useOfLimitedKey(http.MethodDelete)
	var err error
	req.AgentToken, err = c.client(limited(tenant)).BrokerToken(c.t.Context(), domain+brokerOf(tenant))
	check(c.t, err)
	_, err = c.client(brokerOf(tenant)).Use(c.t.Context(), req)
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Reason != "READ_ONLY" {
		c.t.Errorf("a DELETE with a read-only key: %v", err)
	}
}
