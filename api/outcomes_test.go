package api

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func TestDenialFitsTheCall(t *testing.T) {
	for op, want := range map[audit.Operation]string{
		audit.OpGet:        "another of the agent's roles",
		audit.OpIssueToken: "cannot access the secret",
		audit.OpUse:        "through this broker",
		audit.OpDestroy:    "main role",
		audit.OpAuditQuery: "their own audit rows",
		audit.OpAuditTail:  "their own audit rows",
		audit.OpPut:        "check the scope and its tenant",
	} {
		c := &call{method: &method{audited: op}}
		denied := refusalOf(c.outcomeError(&fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_DENIED}))
		if denied.Reason != "DENIED" || !strings.Contains(denied.Message, want) {
			t.Errorf("%v: got %s %q, want DENIED with %q", op, denied.Reason, denied.Message, want)
		}
		if canary := refusalOf(c.outcomeError(&fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_CANARY})); *canary != *denied {
			t.Errorf("%v: a canary differs from a denial: %q", op, canary.Message)
		}
		provisioned := &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_DENIED, Reason: fsmpb.Reason_REASON_PROVISIONED}
		if got := c.outcomeError(provisioned).Error(); !strings.Contains(got, "only a provisioner") {
			t.Errorf("%v: the denial lost its reason: %q", op, got)
		}
	}
}
