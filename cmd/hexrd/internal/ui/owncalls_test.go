package ui

import (
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestOnlyOwnBrowsingIsHidden: Activity still shows the viewer's commands and changes, and an agent that sends the console's mark.
func TestOnlyOwnBrowsingIsHidden(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	const id, scope = "/hexr/operator/zoe", "spiffe://hexr.cloud/agent/acme/*"
	s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(id, time.Hour)}})
	visit(t, s).get("secrets?tenant=acme")
	zoe, bot := &viewer{client: c.Client(id)}, &viewer{client: c.Client("/agent/acme/bot/main")}
	zoe.list(t.Context(), scope)
	_, _ = zoe.client.Delete(markOwn(t.Context()), "k", scope)
	bot.list(markOwn(t.Context()), scope)

	shown := func(f filter) (operations []string) {
		for _, r := range s.viewer.accesses(f).Rows {
			operations = append(operations, r.Operation)
		}
		return operations
	}
	testcluster.Until(t, "the agent's list and the console's tail", func() bool {
		return len(shown(filter{Search: "bot"})) == 1 && slices.Contains(shown(filter{Search: "zoe", Own: true}), "audit.tail")
	})
	if got := shown(filter{Search: "zoe"}); !slices.Equal(got, []string{"delete", "list"}) {
		t.Errorf("Activity shows %q of the viewer", got)
	}
}
