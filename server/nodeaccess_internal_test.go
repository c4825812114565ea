package server

import (
	"errors"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// TestNodeHearsWhyItWasRefused: jobs take Denied for "the state has moved on", and say nothing. So a full disk must not look like it,
// or a key rotation would stall without a warning.
func TestNodeHearsWhyItWasRefused(t *testing.T) {
	rewrap := &fsmpb.Access{Op: &fsmpb.Access_KeyRewrap{KeyRewrap: &fsmpb.KeyRewrap{}}}
	if err := nodeRefusal(rewrap, &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_NO_SPACE}); errors.Is(err, refusal.Denied) || !strings.Contains(err.Error(), "nearly full") {
		t.Errorf("on a full disk: %v", err)
	}
	var refused *refusal.Error
	join := &fsmpb.Access{Op: &fsmpb.Access_Join{Join: &fsmpb.Join{}}}
	if err := nodeRefusal(join, &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_STALE}); !errors.As(err, &refused) || refused.Final() {
		t.Errorf("a join that was held up is not tried again soon: %v", err)
	}
	leave := &fsmpb.Access{Op: &fsmpb.Access_MemberLeave{MemberLeave: &fsmpb.MemberLeave{}}}
	if err := nodeRefusal(leave, &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_DENIED}); !errors.Is(err, refusal.Denied) || strings.Contains(err.Error(), "token") {
		t.Errorf("a node that may not leave: %v", err)
	}
}
