package fsm

import (
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// access holds what the rules need while they decide one access.
type access struct {
	operation
	t       Tx
	st      *State
	a       *fsmpb.Access
	caller  Caller
	capture *int     // bytes of values that this entry may still return; nil: return none
	scopes  [3]Scope // room for the result of scopesToSee

	scope   string // for the row
	version uint64
	detail  string
}

// Apply decides the accesses of a decoded entry in order. It returns the new state, and one result and one audit row for each access.
// All other changes are written to t. With capture, granted gets carry their sealed values, up to maxReleased bytes.
func Apply(t Tx, before *State, e *fsmpb.Entry, index, term uint64, capture bool) (*State, []*fsmpb.Result, []audit.Row) {
	after := *before
	st := &after
	st.Time = max(st.Time, e.GetTime())
	st.Index, st.Term, st.changes = index, term, 0
	results := make([]*fsmpb.Result, 0, len(e.GetAccesses()))
	rows := make([]audit.Row, 0, len(e.GetAccesses()))
	var room *int
	if capture {
		most := maxReleased
		room = &most
	}
	x := new(access) // nothing refers to it once an access is decided
	for _, a := range e.GetAccesses() {
		*x = access{operation: operationOf(a), t: t, st: st, a: a, capture: room}
		r := x.result()
		r.Row, r.Time = st.Size, st.Time
		results = append(results, r)
		rows = append(rows, x.row(r))
		st.Size++
	}
	for _, m := range e.GetMarks() {
		st.raiseMark(m)
	}
	if oldest := oldestSpan(st.Time); oldest != oldestSpan(before.Time) {
		t.DeleteBefore(TableRequestID, requestKey(oldest, nil))
		dropEndedCounts(t, st)
	}
	st.save(t, before)
	return st, results, rows
}

func outcome(o fsmpb.Outcome) *fsmpb.Result { return &fsmpb.Result{Outcome: o} }

// Short names for what operations return.
func granted() *fsmpb.Result   { return outcome(fsmpb.Outcome_OUTCOME_GRANTED) }
func denied() *fsmpb.Result    { return outcome(fsmpb.Outcome_OUTCOME_DENIED) }
func notFound() *fsmpb.Result  { return outcome(fsmpb.Outcome_OUTCOME_NOT_FOUND) }
func conflict() *fsmpb.Result  { return outcome(fsmpb.Outcome_OUTCOME_CONFLICT) }
func overQuota() *fsmpb.Result { return outcome(fsmpb.Outcome_OUTCOME_QUOTA) }
func gone() *fsmpb.Result      { return outcome(fsmpb.Outcome_OUTCOME_GONE) }
func invalid() *fsmpb.Result   { return outcome(fsmpb.Outcome_OUTCOME_INVALID) }

// because adds a reason to a refusal.
func because(refusal *fsmpb.Result, reason fsmpb.Reason) *fsmpb.Result {
	refusal.Reason = reason
	return refusal
}

// result runs the checks that all accesses share, in this order: stale, expired, revoked, blocked, class, closed. They depend on the
// current state, so their refusals are not remembered for retries. If all pass, the operation decides.
func (x *access) result() *fsmpb.Result {
	if x.st.TrustDomain == "" {
		return x.begin()
	}
	var err error
	if x.caller, err = x.st.Caller(x.a.GetCaller()); err != nil {
		return denied() // its identity rule was removed after the receiving node checked it
	}
	switch {
	case x.st.Time-x.a.GetSeen() > int64(RetryWindow):
		return outcome(fsmpb.Outcome_OUTCOME_STALE)
	case x.a.GetExpires() != 0 && x.a.GetExpires() <= x.st.Time:
		return outcome(fsmpb.Outcome_OUTCOME_EXPIRED)
	case !x.st.Signers.Has(x.a.GetSigners()):
		return signerChanged()
	case x.st.Revoked(x.caller, time.UnixMilli(x.a.GetIssued())):
		return because(outcome(fsmpb.Outcome_OUTCOME_BLOCKED), fsmpb.Reason_REASON_REVOKED)
	case x.st.Blocks(x.caller):
		return outcome(fsmpb.Outcome_OUTCOME_BLOCKED)
	case x.a.GetSvid() == fsmpb.SVIDKind_SVID_KIND_JWT && x.a.GetLogin() == nil && !x.mayUseToken():
		return denied()
	case !x.allowed():
		return denied()
	case x.st.ClosedTo(x.caller) && x.a.GetLogin() == nil: // a person's sign-in may be as an agent
		return because(outcome(fsmpb.Outcome_OUTCOME_BLOCKED), fsmpb.Reason_REASON_CLOSED)
	}
	if refused := x.checkVaultToken(); refused != nil {
		return refused
	}
	return x.act()
}

// act decides what a caller who may act asks for: a change, which has a request digest,
// only once.
func (x *access) act() *fsmpb.Result {
	if len(x.a.GetRequestDigest()) > 0 {
		return x.decideOnce()
	}
	return x.decide(x)
}
