package check

import (
	"encoding/hex"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// Order checks the order of the audit rows against the clients' clock. If one access ended before another began, its
// row must come first.
func Order(e *Evidence) Result {
	r := Result{Name: "order"}
	ops := e.byTrace()
	decisive := decisiveRows(e, ops)
	var newest *history.Op // the operation that began last, among those of the rows so far
	for i := range e.Rows {
		o := ops[hex.EncodeToString(e.Rows[i].TraceID[:])]
		if o == nil {
			continue
		}
		if decisive[o.Trace] == e.Rows[i].Index && o.Decided() {
			r.Checked++
			if newest != nil && newest.Start > o.End {
				r.problem("row %d of %s stands behind one of %s, which began %s after it had ended",
					e.Rows[i].Index, name(o), name(newest), (newest.Start - o.End).Round(time.Microsecond))
			}
		}
		if newest == nil || o.Start > newest.Start {
			newest = o
		}
	}
	return r
}

const noRow = ^uint64(0)

// decisiveRows maps each operation's trace to the row that its answer came from, or to noRow if several rows fit.
func decisiveRows(e *Evidence, ops map[string]*history.Op) map[string]uint64 {
	out := map[string]uint64{}
	for i := range e.Rows {
		row := &e.Rows[i]
		trace := hex.EncodeToString(row.TraceID[:])
		o := ops[trace]
		if o == nil || isLogin(row) || preparesCopy(row, o) || row.Outcome.String() != rowOutcome(o) {
			continue
		}
		if _, another := out[trace]; another {
			out[trace] = noRow
			continue
		}
		out[trace] = row.Index
	}
	return out
}

// rowOutcome is how the audit names what the client saw.
func rowOutcome(o *history.Op) string {
	if o.Outcome == history.OK {
		return audit.Granted.String()
	}
	return string(o.Outcome)
}
