package fsm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestDeletionKeepsItsWindow changes undelete_window from 24h after a deletion. Level 0 keeps its released results: undelete
// follows the new window, and the sweep the old one.
func TestDeletionKeepsItsWindow(t *testing.T) {
	for _, c := range []struct {
		level  uint32
		window string
		hours  int64
		swept  bool
		want   fsmpb.Outcome
	}{
		{1, "1h", 2, false, ok}, {1, "1h", 2, true, ok}, {1, "72h", 25, false, wasGone}, {1, "72h", 25, true, wasGone},
		{0, "1h", 2, true, wasGone}, {0, "72h", 25, false, ok}, {0, "72h", 25, true, wasGone},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			b := newCluster(t)
			if c.level > 0 {
				b.One(operID, raise(c.level, 1), ok)
			}
			b.One(mainID, put("k", agentScope, "v"), ok)
			b.One(mainID, del("k", agentScope), ok)
			b.Set("undelete_window", c.window)
			b.Now += c.hours * int64(time.Hour)
			if c.swept {
				b.One(nodeID, &fsmpb.Access{Op: &fsmpb.Access_Sweep{Sweep: &fsmpb.Sweep{Limit: 100}}}, ok)
				if kept := b.stored(fsm.TableValue) > 0; kept != (c.hours < 24) {
					t.Errorf("the sweep kept the value: %t", kept)
				}
			}
			b.One(mainID, undel("k", agentScope), c.want)
			if c.want == ok && c.window == "1h" { // the next deletion has the new window
				b.One(mainID, del("k", agentScope), ok)
				b.Now += 2 * int64(time.Hour)
				b.One(mainID, undel("k", agentScope), wasGone)
			}
		})
	}
}
