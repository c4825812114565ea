package api

import (
	"fmt"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// All tenants share one list of identity rules and one of blocks. fsm sets their limits, and the tests hold these messages to them.

// crowdedList is the length of either list from which operators are warned.
const crowdedList = 900

const (
	freeRules  = "see `hexrd identity list`, and remove the rules that you no longer need"
	freeBlocks = "see `hexrd block list`, and unblock only identities whose credentials have expired, or were revoked with --issued-before"
)

// fullLists replace the refusal for REASON_LIST_FULL with one that names the limit.
var fullLists = map[audit.Operation]*refusal.Error{
	audit.OpIdentityAdd: errQuota.With("the cluster has reached its limit of 1,000 identity rules: " + freeRules),
	audit.OpBlock: errQuota.With("the cluster has reached its limit of 10,000 blocks, or of 10,000 revocations, which are permanent. " +
		"Canaries block nobody from 1,000 blocks on. To make room for blocks, " + freeBlocks),
}

// capacityWarnings names the lists that are nearly full, or full.
func capacityWarnings(st *fsm.State) (warnings []string) {
	if n := len(st.Identities.GetRules()); n >= crowdedList {
		warnings = append(warnings, fmt.Sprintf("the cluster has %d identity rules, and holds at most 1,000: %s", n, freeRules))
	}
	if n := len(st.Blocked.GetSubjects()); n >= crowdedList {
		warnings = append(warnings, fmt.Sprintf("the cluster has %d blocks. Canaries block nobody from 1,000 on, and the limit is 10,000: %s", n, freeBlocks))
	}
	return warnings
}
