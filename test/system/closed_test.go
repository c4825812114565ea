package system

import (
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestRestoredClusterStaysClosed restores a backup from before an agent was blocked and its secret was destroyed.
func TestRestoredClusterStaysClosed(t *testing.T) {
	t.Parallel()
	const rogue = "acme/rogue"
	r := startRotting(t, 2, scrubNever, oftenSnapshots...)
	r.cli.says(onCall, 0, "already open", "open")
	r.cli.input("leaked").run(rogue, 0, "put", "k")
	r.lead("n2")
	file, _ := r.backUp("n1")
	r.cli.run(rogue, 0, "destroy", "k", "--all")
	r.cli.run(onCall, 0, "block", "agent/"+rogue)
	r.stop("n1", "n2")
	if out := r.restoreClosed("n1", file); !strings.Contains(out, "`hexrd open`") {
		t.Errorf("restore says: %s", out)
	}

	var got testcluster.Buffer
	patient := r.cli.hexrd("acme/bot", "get", "k", "--timeout", "5m")
	patient.Stdout = &got
	r.must(patient.Start())
	testcluster.Until(t, "the other agent to be refused", func() bool {
		page, _ := r.op.AuditPage(t.Context(), &hexrv1.QueryRequest{Caller: "agent/acme/bot", Outcome: "blocked"})
		return len(page.GetRows()) > 0
	})
	r.cli.says(rogue, exitUnavailable, "`hexrd open` (CLOSED)", "get", "k", "--timeout", "3s")
	r.cli.says(rogue, exitDenied, "WRONG_CLASS", "open")
	r.hasMetric("hexrd_closed 1")

	// A restart and a node that joins by a snapshot leave it closed.
	restored := r.newest("snapshots/*[0-9]")
	testcluster.Until(t, "a snapshot", func() bool {
		r.cli.run(onCall, 0, "block", "list")
		return r.newest("snapshots/*[0-9]") != restored
	})
	r.stop("n1")
	startNodes(t, r.c, "n1")
	r.rejoin("n2")
	r.lead("n2")
	atN2 := []string{"--addr", memberAddress(t, r.c, "n2")}
	r.cli.says(rogue, exitUnavailable, "CLOSED", append(atN2, "get", "k", "--timeout", "3s")...)
	r.cli.says(onCall, 0, `"closed":true`, append(atN2, "status", "-o", "json")...)
	r.shows("WARNING .*closed to agents.*`hexrd open`")
	r.backUp("n1")

	r.cli.run(onCall, 0, "block", "agent/"+rogue)
	r.cli.says(onCall, 0, "opened", "open")
	if err := patient.Wait(); err != nil || strings.TrimSpace(got.String()) != "first" {
		t.Errorf("the agent that kept retrying got %q: %v", got.String(), err)
	}
	r.cli.says(rogue, exitDenied, "BLOCKED", "get", "k")
	r.cli.says(onCall, 0, "already open", "open")
	r.cli.says(onCall, 0, "opened the cluster", "audit", "query", "--operation", "settings.set")
	r.hasMetric("hexrd_closed 0")
}
