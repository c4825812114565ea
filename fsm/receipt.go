package fsm

import (
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A use can last for hours, as a stream or a database session. Its receipt records what the log granted, so that any node can later
// tell the broker whether the use may continue.

// withReceipt adds the receipt to the result of a use.
func (x *access) withReceipt(res *fsmpb.Result, r *record, v *fsmpb.VersionMeta) *fsmpb.Result {
	if x.st.Level >= 2 && res.GetOutcome() == fsmpb.Outcome_OUTCOME_GRANTED {
		res.Receipt = &fsmpb.Receipt{
			Epoch: x.st.EpochName(), Index: x.st.Index, Agent: x.caller.TakenFor(),
			Scope: r.scope.String(), Path: r.path, Version: v.GetVersion(), ExpiresAt: v.GetExpiresAt(),
		}
	}
	return res
}

// CheckReceipt decides whether the use of the agent with this SPIFFE ID may continue at the time now. The outcome is DENIED if the
// ID is now mapped to another identity, GONE if the secret was deleted or destroyed, or has expired, and BLOCKED if the cluster is
// closed. Credentials and blocks are left to the caller. rows may be ahead of st.
func (st *State) CheckReceipt(rows Rows, id string, receipt *fsmpb.Receipt, now int64) fsmpb.Outcome {
	if end := receipt.GetExpiresAt(); end != 0 && end <= max(now, st.Time) {
		return fsmpb.Outcome_OUTCOME_GONE
	}
	if st.EpochName() == receipt.GetEpoch() && st.Index < receipt.GetIndex() { // the grant is newer than all that this node knows
		return fsmpb.Outcome_OUTCOME_GRANTED
	}
	if st.Closed {
		return fsmpb.Outcome_OUTCOME_BLOCKED
	}
	if agent, err := st.Caller(id); err != nil || agent.TakenFor() != receipt.GetAgent() {
		return fsmpb.Outcome_OUTCOME_DENIED
	}
	r := readRecord(rows, rows.Opaque(domainRecord, receipt.GetScope(), receipt.GetPath()), st.TrustDomain)
	if r == nil || !r.liveAt(max(now, st.Time)) || r.withdrew(receipt.GetVersion()) {
		return fsmpb.Outcome_OUTCOME_GONE
	}
	return fsmpb.Outcome_OUTCOME_GRANTED
}

// withdrew reports whether somebody deleted or destroyed version n, or a recovery lost it. A version that was only replaced doesn't count,
// even after it was pruned or its grace period ended.
func (r *record) withdrew(n uint64) bool {
	return n <= r.head.GetEmptied() || n > r.head.GetVersion() || r.version(n).GetWithdrawn() || r.version(n).GetDeletedAt() != 0
}
