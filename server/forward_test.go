package server_test

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestForwardsAreCounted: a follower's metrics say how its leader answers.
func TestForwardsAreCounted(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	cluster := testcluster.Start(t, 2)
	testcluster.Until(t, "a forward to be counted", func() bool {
		follower := map[string]string{"n1": "n2", "n2": "n1"}[cluster.Leader()]
		if _, err := cluster.Client("/agent/acme/bot/main", follower).Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(cluster.Metrics(follower), `hexrd_forward_seconds_count{answer="OK"}`)
	})
}
