package api_test

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestFollowersAdmitAtOnce: once a change is acknowledged, a follower no longer refuses what it allows.
func TestFollowersAdmitAtOnce(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	leader := c.Leader()
	follower := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader]
	c.Operator = c.Client("/hexr/operator/ann", leader)
	agent := vaultCallerOf(t, c, bot).at(c.Addresses(follower)[0])
	agent.await("GET whoami", 200, "")

	changeSetting(t, c, "vault_api", "true")
	agent.want("GET secret/data/k", 404, "")

	changeSetting(t, c, "value_max_bytes", "70000")
	agent.want(`PUT secrets/k {"value":"`+strings.Repeat("v", 70_000)+`"}`, 200, "")

	if err := c.Operator.Block(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	agent.await("GET whoami", 403, "BLOCKED")
	agent.web.CloseIdleConnections() // the block may be about to close one
	if err := c.Operator.Unblock(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	agent.want("GET whoami", 200, "")
}
