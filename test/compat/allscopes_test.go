//go:build compat

package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
)

// TestAllScopesOfAReleasedCluster: the list is refused or complete. The scopes take several entries to index.
func TestAllScopesOfAReleasedCluster(t *testing.T) {
	t.Parallel()
	c, nodes := startReleased(t, 1)
	const agents = 300
	ann := provisioner("acme")
	ci := c.client(ann)
	for i := range agents {
		c.succeeds()(ci.Put(t.Context(), "key", []byte(apiKey), client.PutOptions{Scope: domain + agent("acme", fmt.Sprintf("a%d/*", i))}))
	}
	restart := func() {
		nodes[0].Stop()
		nodes[0].start(current(t))
	}
	for _, upgrade := range []func(){restart, func() { check(t, c.finishUpgrade()) }} {
		c.run(current(t), ann, "put", "key", "--tenant", "acme", "--file", writeFile(t, apiKey))
		if _, err := c.try(current(t), ann, "list", "--all-scopes"); releasedLevel(t) >= 3 {
			check(t, err)
		} else if err == nil || !strings.Contains(err.Error(), "hexrd upgrade finish") {
			t.Errorf("before the upgrade is finished: %v", err)
		}
		upgrade()
	}
	if got := strings.Count(c.run(current(t), ann, "list", "--all-scopes"), "spiffe://"); got != agents+1 {
		t.Errorf("%d secrets are listed, want %d", got, agents+1)
	}
	c.run(released(t), auditor, "audit", "verify")
}
