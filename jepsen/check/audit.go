package check

import (
	"cmp"
	"encoding/hex"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	// late is the age at which a node discards the answer to a read and proposes it again, with another audit row.
	late      = 3 * time.Second
	lateTries = 4
)

// Audit compares the audit rows with the operations. An operation whose client got a result must have a row with that
// result. No change may have more than one granted row, and every row of an agent must belong to an operation.
func Audit(e *Evidence) Result {
	r := Result{Name: "audit", Checked: len(e.Rows)}
	ops := e.byTrace()
	rows := map[string][]*audit.Row{}
	for i := range e.Rows {
		row := &e.Rows[i]
		if isLogin(row) {
			continue
		}
		trace := hex.EncodeToString(row.TraceID[:])
		o, caller := ops[trace], cmp.Or(row.TakenFor, row.Caller)
		if o == nil {
			if strings.Contains(caller, "/agent/") {
				r.problem("row %d (%s, %s) is of no call that an agent made", row.Index, row.Operation, row.Outcome)
			}
			continue
		}
		if preparesCopy(row, o) {
			continue
		}
		kind, _, _ := strings.Cut(row.Operation.String(), ".")
		if o.Kind == history.Copy && kind == history.Put {
			kind = history.Copy
		}
		resumes := o.Kind == history.Rotate && kind == history.Get // it reads what another rotator staged
		if kind != o.Kind && !resumes || caller != o.Caller || row.Path != o.Path {
			r.problem("row %d is not what %s asked for", row.Index, name(o))
		}
		rows[trace] = append(rows[trace], row)
	}
	for i := range e.Ops {
		accounted(&r, &e.Ops[i], rows[e.Ops[i].Trace])
	}
	return r
}

// isLogin reports whether the row records a login, which a client makes by itself.
func isLogin(row *audit.Row) bool { return row.Operation.String() == "token.issue" && row.Path == "" }

// preparesCopy reports whether the row is the describe of a copy's source, which decides nothing.
func preparesCopy(row *audit.Row, o *history.Op) bool {
	return o.Kind == history.Copy && row.Operation == audit.OpDescribe && row.Path == o.Source
}

// accounted checks the rows of one operation.
func accounted(r *Result, o *history.Op, rows []*audit.Row) {
	count := map[string]int{}
	version := uint64(0)
	byRequest := map[[16]byte]uint64{} // granted versions; each step of a rotation is a request
	for _, row := range rows {
		count[row.Outcome.String()]++
		if row.Outcome == audit.Granted {
			version, byRequest[row.RequestID] = row.Version, row.Version
		}
		if first, ok := byRequest[row.RequestID]; row.Outcome == audit.Replayed && (!ok || row.Version != first) {
			r.problem("%s: row %d is replayed, and is not of what was granted before", name(o), row.Index)
		}
	}
	most := mostRows(o)
	granted := count["granted"]
	switch {
	case granted > most:
		r.problem("%s has %d granted rows, at most %d are right", name(o), granted, most)
	case o.Outcome == history.OK && granted == 0:
		r.problem("%s was answered, and has no granted row", name(o))
	case o.Outcome == history.OK && o.Version != 0 && o.Mutation() && version != o.Version:
		r.problem("%s was answered with version %d, its row has %d", name(o), o.Version, version)
	case o.Outcome == history.OK && o.Kind == history.Get && !hasVersion(rows, o.Version):
		r.problem("%s was answered with version %d, and no row has that", name(o), o.Version)
	case o.Outcome == history.Refused && granted > 0 && (o.Mutation() || o.Once() && o.End-o.Start < late):
		r.problem("%s was refused for certain, and has a granted row", name(o))
	case o.Decided() && o.Outcome != history.OK:
		refused(r, o, count, most)
	}
}

// refused checks an operation that the log refused. A row must have the outcome that the client saw, and a change must
// have no granted row. A read may have one, from an earlier try.
func refused(r *Result, o *history.Op, count map[string]int, most int) {
	want := string(o.Outcome)
	if o.Outcome == history.Conflict && count["conflict"] == 0 && count["gone"] > 0 {
		want = "gone"
	}
	switch {
	case count[want] == 0:
		r.problem("%s has no row that says so", name(o))
	case count[want] > most && o.Once():
		r.problem("%s has %d such rows, at most %d are right", name(o), count[want], most)
	case count["granted"] > 0 && o.Mutation():
		r.problem("%s has a granted row", name(o))
	}
}

// mostRows is how many granted rows an operation may have.
func mostRows(o *history.Op) int {
	switch {
	case o.Mutation():
		return 1
	case !o.Once():
		return 1 << 20 // one for each try that was answered, or whose answer was lost
	case o.End-o.Start >= late, o.Outcome == history.Unknown: // a paused node goes on after its client has given up
		return lateTries
	}
	return 1
}

func hasVersion(rows []*audit.Row, version uint64) bool {
	for _, row := range rows {
		if row.Outcome == audit.Granted && row.Version == version {
			return true
		}
	}
	return false
}
