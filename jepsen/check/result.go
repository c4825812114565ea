package check

import (
	"encoding/hex"
	"fmt"
	"iter"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const maxProblems = 50 // listed in a result; further ones are only counted

// Result is what a checker found.
type Result struct {
	Name     string   `json:"name"`
	Checked  int      `json:"checked"` // how many operations, rows or other items the checker looked at
	Problems []string `json:"problems,omitempty"`
	More     int      `json:"more,omitempty"` // problems beyond those
	Note     string   `json:"note,omitempty"`
}

// OK reports whether nothing was found.
func (r *Result) OK() bool { return len(r.Problems) == 0 }

func (r *Result) problem(format string, args ...any) {
	if len(r.Problems) >= maxProblems {
		r.More++
		return
	}
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

func name(o *history.Op) string {
	return fmt.Sprintf("op %d (%s %s, %s)", o.ID, o.Kind, o.Path, o.Outcome)
}

// Evidence is all that is known of a run.
type Evidence struct {
	Ops  []history.Op
	Rows []audit.Row // in their order
}

// byTrace finds an operation by the trace id of a row.
func (e *Evidence) byTrace() map[string]*history.Op {
	ops := make(map[string]*history.Op, len(e.Ops))
	for i := range e.Ops {
		ops[e.Ops[i].Trace] = &e.Ops[i]
	}
	return ops
}

// rowsOf yields the rows of a workload in order, each with its operation.
func (e *Evidence) rowsOf(workload string) iter.Seq2[*audit.Row, *history.Op] {
	return func(yield func(*audit.Row, *history.Op) bool) {
		ops := e.byTrace()
		for i := range e.Rows {
			o := ops[hex.EncodeToString(e.Rows[i].TraceID[:])]
			if o != nil && o.Workload == workload && !yield(&e.Rows[i], o) {
				return
			}
		}
	}
}
