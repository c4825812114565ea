package server_test

import (
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestReadyOnceCaughtUp: a restarted follower knows the leader before it has the entries that it missed, and its lists wait for those.
func TestReadyOnceCaughtUp(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	c.Stop("n3")
	agent := c.Client("/agent/acme/bot/main", "n1")
	for range 300 {
		if _, err := agent.Put(t.Context(), "k", make([]byte, 4<<10), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	missed, err := c.Client("/hexr/operator/ann", "n1").Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	op := c.Client("/hexr/operator/ann", "n3")
	c.StartNode("n3")
	testcluster.Until(t, "n3 to be ready", func() bool {
		s, _ := op.Status(t.Context())
		if s.GetReady() && s.GetApplied() < missed.GetApplied() {
			t.Fatalf("n3 is ready with %d of %d entries", s.GetApplied(), missed.GetApplied())
		}
		return s.GetReady()
	})
}
