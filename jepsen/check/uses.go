package check

import (
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// uses checks that every key that reached a service has a granted row for that request, and was the current version at
// that row. Together with Order, this shows that a broker never sends a key that was replaced before the request began.
func uses(e *Evidence) Result {
	r := Result{Name: "uses"}
	type version struct {
		number uint64
		value  string
	}
	current := map[string]version{} // by path
	onRecord := map[*history.Op]bool{}
	for row, o := range e.rowsOf("broker") {
		switch now := current[row.Path]; {
		case row.Outcome != audit.Granted:
		case row.Operation == audit.OpPut:
			current[row.Path] = version{row.Version, o.Value}
		case row.Version != now.number:
			r.problem("row %d releases version %d to %s; the current one is %d", row.Index, row.Version, name(o), now.number)
		case o.Got == now.value:
			onRecord[o] = true
		}
	}
	for i := range e.Ops {
		if o := &e.Ops[i]; o.Kind == history.Use && o.Outcome == history.OK {
			r.Checked++
			if !onRecord[o] {
				r.problem("%s sent %q to the service, and no row records that", name(o), o.Got)
			}
		}
	}
	succeedsAtLast(&r, e, history.Use)
	return r
}
