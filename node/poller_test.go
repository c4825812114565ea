package node

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/internal/vitals"
)

func TestNodeIsCutOffAfterHalfAMinuteAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		self := &vitals.Report{Leader: "n2"}
		alone := vitals.Table{Self: self, Others: vitals.Entries{{}}}
		inTouch := vitals.Table{Self: self, Others: vitals.Entries{{Report: &vitals.Report{}, Answered: true}}}
		p := poller{log: slog.New(slog.DiscardHandler)}
		for i, step := range []struct {
			after  time.Duration
			table  vitals.Table
			cutOff bool
		}{{0, inTouch, false}, {29 * time.Second, alone, false}, {time.Second, alone, true}, {0, inTouch, false}, {time.Second, alone, false}} {
			time.Sleep(step.after)
			if p.noteContact(step.table); p.cutOff.Load() != step.cutOff {
				t.Errorf("step %d: want %t", i, step.cutOff)
			}
		}
	})
}

func TestEveryNodeLearnsThatAllDisksStall(t *testing.T) {
	t.Parallel()
	g := newSickGroup(t, 3)
	heal := g.block("n1", "n2", "n3")
	for id := range g.disks {
		g.until(id+" to report the stall", func() bool { return g.node(id).Vitals().DisksStall() && g.node(id).Report().Writes().Slow > 0 })
	}
	heal()
	g.until("the stall to end", func() bool { return g.get(g.node("n2"), "k") == nil && !g.node("n2").Vitals().DisksStall() })
}
