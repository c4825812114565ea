package server_test

import (
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestRefusalsOutliveAStop: a node that is stopped between two summaries still records whom it has turned away.
func TestRefusalsOutliveAStop(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	// A stop waits only briefly for its last summary, so a machine that stalls needs another try. No node lives long
	// enough for a regular summary.
	testcluster.Until(t, "a refusal to outlive a stop", func() bool {
		if _, err := c.Client("/no/rule/names/this", "n1").Get(t.Context(), "k"); err == nil {
			t.Fatal("a stranger was answered")
		}
		c.Stop("n1")
		c.StartNode("n1")
		page, err := c.Client("/hexr/auditor/ben").AuditPage(t.Context(), &hexrv1.QueryRequest{Operation: "identity.refused"})
		if err != nil || len(page.GetRows()) > 1 {
			t.Fatalf("the audit has %v: %v", page.GetRows(), err)
		}
		return len(page.GetRows()) == 1
	})
}
