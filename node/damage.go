package node

import (
	"errors"
	"fmt"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/node/raftlog"
	"github.com/hexrdev/hexrd/store"
)

// ComeBack is what to do with a node whose disk can't be trusted any more.
const ComeBack = "move the data directory away, and start the node again with a token of `hexrd token create NODE-ID --replace`. If it was the only node, see `hexrd restore --help`"

const (
	seeDamagedNode = "see 'A node is damaged' in docs/disaster-recovery.md"
	letAnotherLead = "let a clean node lead with `hexrd members transfer NODE-ID`, and " + seeDamagedNode

	// ifDiverged has two cases, because a node compares itself only with the leader, and cannot tell which of the two is wrong.
	ifDiverged = "if several nodes report this, keep their disks and suspect the leader: see 'Several nodes have diverged' in docs/disaster-recovery.md. " +
		"Only if the others still have a quorum, " + ComeBack
)

// advise says what to do about damage to this node's own files.
func advise(err error) error {
	if err == nil || errors.Is(err, fsm.ErrUnknownFormat) { // another version wrote good data
		return err
	}
	if errors.Is(err, store.ErrDiverged) {
		return fmt.Errorf("%w: "+ifDiverged, err)
	}
	for _, damage := range []error{
		fsm.ErrCorrupt, raftlog.ErrDamaged, quiet.ErrDamaged, ErrSnapshot, ErrGap, ErrRolledBack,
	} {
		if errors.Is(err, damage) {
			return fmt.Errorf("%w: "+ComeBack, err)
		}
	}
	return err
}
