package fsm

import (
	"strings"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A canary is a decoy: a secret that looks like any other, but that no agent needs. A caller that reads one is snooping, often because
// its model was talked into it. The read is refused, and auditors see that it was a canary.

// readCanary refuses a read of a canary. It may also block the caller: exactly that SPIFFE ID, since the agent's other
// processes and its tenant did nothing.
func (x *access) readCanary(v *fsmpb.VersionMeta) *fsmpb.Result {
	x.st.CanaryReads++
	// Where the list of blocks is full, the read is refused all the same.
	if v.GetCanary() == fsmpb.Canary_CANARY_BLOCK && x.st.block(x.caller.ID, maxCanaryBlocks) {
		x.detail = strings.TrimPrefix(x.detail+", "+audit.DetailBlocked, ", ")
	}
	return outcome(fsmpb.Outcome_OUTCOME_CANARY)
}
