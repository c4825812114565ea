package api

import (
	"fmt"

	"github.com/hexrdev/hexrd/fsm"
)

// All tenants share one list of identity rules and one of blocks. fsm sets their limits, and the tests hold these messages to them.

// crowdedBlocks is the number of blocks from which operators are warned.
const crowdedBlocks = 900

const (
	freeRules  = "see `hexrd identity list`, and remove the rules that you no longer need"
	freeBlocks = "see `hexrd block list`, and unblock only identities whose credentials have expired, or were revoked with --issued-before"
)

var errBlocksFull = errQuota.With("the cluster has reached its limit of 10,000 blocks, or of 10,000 revocations, which are permanent. " +
	"Canaries block nobody from 1,000 blocks on. To make room for blocks, " + freeBlocks)

func errRulesFull(st *fsm.State) error {
	return errQuota.With("the cluster has reached its limit of " + mostRules(st) + " identity rules: " + freeRules)
}

func mostRules(st *fsm.State) string { return fmt.Sprintf("%d,000", st.MaxIdentityRules()/1000) }

// capacityWarnings names the lists that are nearly full, or full.
func capacityWarnings(st *fsm.State) (warnings []string) {
	if n := len(st.Identities.GetRules()); n >= st.MaxIdentityRules()/10*9 {
		warnings = append(warnings, fmt.Sprintf("the cluster has %d identity rules, and holds at most %s: %s", n, mostRules(st), freeRules))
	}
	if n := len(st.Blocked.GetSubjects()); n >= crowdedBlocks {
		warnings = append(warnings, fmt.Sprintf("the cluster has %d blocks. Canaries block nobody from 1,000 on, and the limit is 10,000: %s", n, freeBlocks))
	}
	return warnings
}
