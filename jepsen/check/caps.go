package check

import (
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// caps checks that no window grants more uses of the capped key than its cap, or refuses one below it. Together with uses, this
// shows that no more requests reached the service.
func caps(e *Evidence) Result {
	r := Result{Name: "caps"}
	granted := map[int64]int{} // by second of log time
	for _, row := range e.Rows {
		if row.Operation != audit.OpUse || row.Path != history.CappedPath {
			continue
		}
		r.Checked++
		switch window := row.Time / int64(time.Second); {
		case row.Outcome == audit.Granted:
			if granted[window]++; granted[window] > history.CapPerSecond {
				r.problem("row %d grants use %d of its window; the cap is %d", row.Index, granted[window], history.CapPerSecond)
			}
		case row.Outcome == audit.Quota && granted[window] < history.CapPerSecond:
			r.problem("row %d refuses a use after only %d in its window", row.Index, granted[window])
		}
	}
	return r
}
