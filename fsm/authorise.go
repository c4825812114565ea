package fsm

import (
	"cmp"
	"math"
	"slices"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// allowed checks that the caller's class may ask for the operation. A node must also be a member, unless it is joining or was just
// restored from a backup.
func (x *access) allowed() bool {
	if !slices.Contains(x.callers, x.caller.Class) {
		return false
	}
	if x.caller.Class != ClassNode || x.audited == audit.OpMemberJoin || x.a.GetRecover().GetMember() != nil {
		return true
	}
	return x.st.IsMember(x.caller.Name)
}

// mayUseToken reports whether the caller may authenticate with a JWT-SVID. Only agents may, and only if the setting jwt_svid is on. A
// use or a renewal is allowed without the setting, because its broker has authenticated with a certificate.
func (x *access) mayUseToken() bool {
	return x.caller.Class == ClassAgent && (x.st.Settings.GetJwtSvid() || x.audited == audit.OpUse || x.a.GetRenewBegin() != nil)
}

// Blocks reports whether an operator blocked the caller: its SPIFFE ID, the identity that a rule
// gives it, its agent or its tenant.
func (st *State) Blocks(c Caller) bool {
	subjects := st.Blocked.GetSubjects()
	return len(subjects) > 0 && c.anySubject(func(s string) bool {
		_, found := slices.BinarySearch(subjects, s)
		return found
	})
}

// anySubject reports whether has is true for one of the names under which the caller can be blocked.
func (c Caller) anySubject(has func(string) bool) bool {
	if has(c.ID) || c.Rule != 0 && has(c.TakenFor()) {
		return true
	}
	return c.Class == ClassAgent && (has("agent/"+c.Tenant+"/"+c.Agent) || has("agent/"+c.Tenant))
}

func validateWrongClass(a *fsmpb.Access, _ string) error {
	op := a.GetWrongClass()
	return cmp.Or(
		require(op.GetOperation() <= math.MaxUint8 && audit.Operation(op.GetOperation()).Valid(), "operation"),
		validFilter(op.GetScope(), op.GetPath()))
}
