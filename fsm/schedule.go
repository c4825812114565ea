package fsm

import (
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	hour      = int64(time.Hour)
	minPeriod = int64(1e9)
	maxPeriod = 3650 * 24 * hour
)

// validPeriod reports whether nanoseconds are a time between rotations or a TTL. 0 means none.
func validPeriod(p int64) bool { return p == 0 || p >= minPeriod && p <= maxPeriod }

// scheduleRotation works out when the record's next rotation is due, and queues that moment.
// The caller saves the record.
func (x *access) scheduleRotation(r *record) {
	x.unscheduleRotation(r)
	if r.head.GetPeriod() == 0 || r.deletedAt() != 0 {
		return
	}
	r.head.DueAt = max(r.head.GetCurrentSince()+r.head.GetPeriod(), x.st.Time)
	x.expire(r.head.DueAt, rotationDue(r))
}

// unscheduleRotation takes the next rotation out of the queue, or out of the overdue ones.
func (x *access) unscheduleRotation(r *record) {
	switch {
	case r.head.GetDueAt() == 0:
		return
	case r.head.GetOverdue():
		x.setOverdue(r, false)
	default:
		x.t.Delete(TableExpiry, expiryKey(x.t, r.head.GetDueAt(), fsmpb.Expiry_KIND_ROTATION, r.key))
	}
	r.head.DueAt = 0
}

func rotationDue(r *record) *fsmpb.Expiry {
	return &fsmpb.Expiry{Kind: fsmpb.Expiry_KIND_ROTATION, Key: r.key}
}

// fallDue marks a rotation as overdue, at the moment that scheduleRotation queued.
func (x *access) fallDue(key []byte) {
	r := x.recordOf(key)
	if r == nil || r.head.GetDueAt() == 0 || r.head.GetDueAt() > x.st.Time || r.head.GetOverdue() {
		return
	}
	x.setOverdue(r, true)
	x.save(r)
	x.logChange(r, fsmpb.Change_KIND_OVERDUE, r.current())
}
