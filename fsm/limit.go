package fsm

import (
	"cmp"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A limit is stored in the head beside the binding, and only refuses uses that the binding allows. So a provisioner may set or lift
// one without knowing the value. Agents can't remove it, because they can change no record that has a binding.

const maxPresets = 64

// setLimit also accepts a record that is deleted or has only its binding left, since the next put keeps the limit.
func (x *access) setLimit(op *fsmpb.SetLimit) *fsmpb.Result {
	x.detail = "limit"
	r, refused := x.recordToChange(op.GetPath(), op.GetScope(), mayWrite)
	switch {
	case refused != nil:
		return refused
	case !r.listed():
		return because(notFound(), fsmpb.Reason_REASON_NOT_IN_SCOPE)
	case r.head.GetBinding() == nil:
		return because(invalid(), fsmpb.Reason_REASON_NOT_BROKERED)
	case op.GetReadOnly() && !isForPreset(r.head.GetBinding(), op.GetPresets()):
		return because(invalid(), fsmpb.Reason_REASON_NO_READ_ONLY)
	}
	r.head.Limit = changedLimit(r.head.GetLimit(), op)
	x.save(r)
	x.detail = describeLimit(r.head.GetLimit())
	res := x.written(r, r.current())
	res.GetWritten().Limit = r.head.GetLimit()
	return res
}

// changedLimit returns nil if op leaves no restriction.
func changedLimit(old *fsmpb.Limit, op *fsmpb.SetLimit) *fsmpb.Limit {
	l := cmp.Or(proto.CloneOf(old), &fsmpb.Limit{})
	if op.Requests != nil {
		l.Requests, l.Per = op.GetRequests(), op.GetPer()
	}
	if op.ReadOnly != nil {
		l.ReadOnly = op.GetReadOnly()
	}
	if l.GetRequests() == 0 && !l.GetReadOnly() {
		return nil
	}
	return l
}

// describeLimit is for the audit.
func describeLimit(l *fsmpb.Limit) string {
	if l == nil {
		return "limit lifted"
	}
	text := "limit"
	if l.GetRequests() != 0 {
		text += fmt.Sprintf(" %d/%s", l.GetRequests(), l.GetPer())
	}
	if l.GetReadOnly() {
		text += " read-only"
	}
	return text
}

// inheritLimit gives a record that is about to become brokered the limit of the secret that it shadows. It does so also if the put
// names its own binding, as every import does.
func (x *access) inheritLimit(r *record, bound *fsmpb.Binding) {
	if bound != nil && r.head.GetBinding() == nil {
		r.head.Limit = x.inheritsFrom(r).GetLimit()
	}
}

// applyLimit refuses a use that the record's limit does not allow, or else counts it. It reads no row unless there is a cap.
func (x *access) applyLimit(r *record, op *fsmpb.Use, target *fsmpb.Target) *fsmpb.Result {
	switch l := r.head.GetLimit(); {
	case l.GetReadOnly() && !onlyReads(op, target):
		x.detail += ", read-only"
		return because(denied(), fsmpb.Reason_REASON_READ_ONLY)
	case l.GetRequests() != 0 && !x.counterOf(r).take(x.caller.Agent):
		x.detail += ", " + describeLimit(l)
		res := because(overQuota(), fsmpb.Reason_REASON_LIMIT_REACHED)
		res.Value = &fsmpb.Result_Secret{Secret: &fsmpb.Secret{Limit: l, Counts: x.visibleCounts(r)}}
		return res
	}
	return nil
}

func validateSetLimit(a *fsmpb.Access, trustDomain string) error {
	op := a.GetSetLimit()
	_, known := windowEnd(op.GetPer(), 0)
	return cmp.Or(
		require(op.Requests != nil || op.ReadOnly != nil, "give requests, read_only or both"),
		require(op.GetRequests() == 0 || known, "the window must be second, minute, hour, day, week or month"),
		require(op.GetRequests() != 0 || op.GetPer() == "", "a window needs at least 1 request"),
		require(len(op.GetPresets()) <= maxPresets, "presets"),
		validateChange(a, trustDomain))
}
