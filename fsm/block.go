package fsm

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	maxBlocks = 10_000
	// A canary adds a block only while the list is shorter than this. The rest is reserved for operators. Otherwise an agent with many
	// SPIFFE IDs could fill the list, and then could not be blocked itself.
	maxCanaryBlocks = 1000
)

var errSubject = errors.New("use a full SPIFFE ID, agent/TENANT/AGENT or agent/TENANT; nodes are removed, not blocked")
var errStranger = errors.New("that trust domain has no access to block: it is not the cluster's, and no identity rule names it")

// CheckSubject says what is wrong with the subject of a block before it is
// proposed: it is an ID that somebody could have here, agent/TENANT/AGENT or
// agent/TENANT. Nodes are removed, not blocked.
func (st *State) CheckSubject(s string) error {
	if validID(s) {
		c, err := st.parseCaller(s)
		switch {
		case err == nil && c.Class == ClassNode, err != nil && reserved(s, st.TrustDomain):
			return errSubject
		case !st.Trusts(splitID(s)[0]):
			return errStranger
		}
		return nil
	}
	parts := strings.Split(s, "/")
	if len(parts) < 2 || len(parts) > 3 || parts[0] != "agent" {
		return errSubject
	}
	for _, p := range parts[1:] {
		if !validSegment(p) {
			return errSubject
		}
	}
	return nil
}

func (x *access) block(op *fsmpb.Block) *fsmpb.Result {
	subject := op.GetSubject()
	if op.GetIssuedBefore() != 0 {
		return x.revoke(subject, op.GetIssuedBefore())
	}
	x.detail = subject
	if x.st.CheckSubject(subject) != nil || subject == x.caller.ID || subject == x.caller.TakenFor() {
		return invalid()
	}
	if !x.st.block(subject, maxBlocks) {
		return because(overQuota(), fsmpb.Reason_REASON_LIST_FULL)
	}
	return granted()
}

// block adds a subject to the list, unless the list already has limit subjects. It reports whether the subject is now blocked.
func (st *State) block(subject string, limit int) bool {
	subjects := st.Blocked.GetSubjects()
	i, found := slices.BinarySearch(subjects, subject)
	if !found && len(subjects) < limit {
		st.setBlocked(slices.Insert(slices.Clone(subjects), i, subject))
		return true
	}
	return found
}

func (x *access) unblock(op *fsmpb.Unblock) *fsmpb.Result {
	x.detail = op.GetSubject()
	subjects := x.st.Blocked.GetSubjects()
	i, found := slices.BinarySearch(subjects, op.GetSubject())
	if !found {
		if _, revoked := findRevocation(x.st.Blocked.GetRevocations(), op.GetSubject()); revoked {
			return because(notFound(), fsmpb.Reason_REASON_STAYS_REVOKED)
		}
		return because(notFound(), fsmpb.Reason_REASON_NOT_BLOCKED)
	}
	x.st.setBlocked(slices.Delete(slices.Clone(subjects), i, i+1))
	return granted()
}

func (x *access) blockList() *fsmpb.Result {
	return fsmpb.Granted(&fsmpb.Result_BlockSet{BlockSet: &fsmpb.BlockSet{Subjects: x.st.Blocked.GetSubjects(), Revocations: x.st.Blocked.GetRevocations()}})
}

// validateBlock is for a block and for its end.
func validateBlock(a *fsmpb.Access, _ string) error {
	return cmp.Or(
		validSubject(cmp.Or(a.GetBlock().GetSubject(), a.GetUnblock().GetSubject())),
		require(a.GetBlock().GetIssuedBefore() >= 0, "issued_before"))
}
