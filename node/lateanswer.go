package node

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

const maxLateTries = 3

// redecideLate proposes reads again if their answer came late, and returns the new decision. This node may have been paused while it
// waited, and a caller may have been blocked meanwhile without this node knowing. Each try gets its own audit row. A write has already
// taken effect, so its late answer stands.
func (p *proposer) redecideLate(ctx context.Context, accesses []*fsmpb.Access, d decision) decision {
	for range maxLateTries {
		if d.err != nil || d.index == 0 || !p.isLate(d) || !readOnly(accesses) {
			return d
		}
		d = p.proposeAgain(ctx, accesses)
	}
	if d.err == nil && p.isLate(d) {
		d.err = fmt.Errorf("%w: the responses arrived too late", refusal.UnknownOutcome)
	}
	return d
}

func (p *proposer) isLate(d decision) bool { return time.Since(d.sent) > p.cfg.Timers.LateAnswer }

func readOnly(accesses []*fsmpb.Access) bool {
	for _, a := range accesses {
		if !fsm.ReadOnly(a) {
			return false
		}
	}
	return true
}
