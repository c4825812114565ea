package fsm

import (
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A revocation is a block of only those credentials that were issued before a time. Nothing lifts it, and its time never moves
// back. Issue times are in Unix milliseconds, which can hold any date in a certificate.

// revocationLeeway is how far the operator's clock may run ahead. A later time would also lock out the replacement.
const revocationLeeway = int64(time.Minute)

// Revoked reports whether an operator revoked the caller's credentials that were issued at this time. The zero time stands for an
// unknown one, which every revocation covers.
func (st *State) Revoked(c Caller, issued time.Time) bool {
	all := st.Blocked.GetRevocations()
	return len(all) > 0 && c.anySubject(func(subject string) bool {
		at, found := findRevocation(all, subject)
		return found && issued.UnixMilli() < all[at].GetIssuedBefore()
	})
}

func findRevocation(all []*fsmpb.Revocation, subject string) (int, bool) {
	return slices.BinarySearchFunc(all, subject, func(r *fsmpb.Revocation, s string) int { return strings.Compare(r.GetSubject(), s) })
}

// revoke lets operators revoke their own earlier credentials too, but not the one in use.
func (x *access) revoke(subject string, before int64) *fsmpb.Result {
	x.detail = subject + " issued before " + time.UnixMilli(before).UTC().Format(time.RFC3339Nano)
	all := slices.Clone(x.st.Blocked.GetRevocations())
	at, found := findRevocation(all, subject)
	switch {
	case x.st.CheckSubject(subject) != nil:
		return invalid()
	case before > time.Unix(0, x.st.Time+revocationLeeway).UnixMilli():
		return because(invalid(), fsmpb.Reason_REASON_REVOKES_FUTURE)
	case x.a.GetIssued() < before && x.caller.anySubject(func(s string) bool { return s == subject }):
		return because(invalid(), fsmpb.Reason_REASON_REVOKES_CALLER)
	case !found && len(all) >= maxBlocks:
		return because(overQuota(), fsmpb.Reason_REASON_LIST_FULL)
	case !found:
		all = slices.Insert(all, at, nil)
	}
	all[at] = &fsmpb.Revocation{Subject: subject, IssuedBefore: max(before, all[at].GetIssuedBefore())}
	x.st.Blocked = &fsmpb.Blocked{Subjects: x.st.Blocked.GetSubjects(), Revocations: all}
	return granted()
}
