package keyring_test

import (
	"context"
	"errors"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/server/keyring"
)

// TestRecoveryKeyOutlastsAnElection: the leader changes while the key is logged. The operator, who has the shares by then, isn't
// left in doubt whether they count. Without a quorum the command still ends.
func TestRecoveryKeyOutlastsAnElection(t *testing.T) {
	t.Parallel()
	set := func(answers ...error) error { // the last answer repeats
		u := keyring.Unsealing{Config: keyring.Config{Record: func(context.Context, *fsmpb.Access) error {
			answer := answers[0]
			if len(answers) > 1 {
				answers = answers[1:]
			}
			return answer
		}}}
		return u.SetRecoveryKey(t.Context(), &fsmpb.RecoveryCreate{})
	}
	if err := set(refusal.UnknownOutcome, refusal.NoLeader, nil); err != nil {
		t.Errorf("with an election: %v", err)
	}
	if err := set(refusal.UnknownOutcome, refusal.Denied); !errors.Is(err, refusal.Denied) {
		t.Errorf("where another key came first: %v", err)
	}
	if err := set(refusal.UnknownOutcome, refusal.NoLeader); !errors.Is(err, refusal.UnknownOutcome) {
		t.Errorf("without a quorum, after a try that may have been applied: %v", err)
	}
}
