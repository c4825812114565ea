package check

import (
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

func TestCaps(t *testing.T) {
	seconds := func(windows ...string) *Evidence {
		e, outcomes := &Evidence{}, map[rune]audit.Outcome{'+': audit.Granted, '-': audit.Quota}
		for i, window := range windows {
			for _, use := range window {
				e.Rows = append(e.Rows, audit.Row{Time: int64(i) * int64(time.Second), Operation: audit.OpUse, Path: history.CappedPath, Outcome: outcomes[use]})
			}
		}
		return e
	}
	clean(t, caps(seconds("+++--", "+", "+++")))
	finds(t, caps(seconds("+++-+")), "grants use 4")
	finds(t, caps(seconds("+++", "-")), "after only 0")
}
