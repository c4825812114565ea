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

// advise says what to do about damage to this node's own files.
func advise(err error) error {
	if err == nil || errors.Is(err, fsm.ErrUnknownFormat) { // another version wrote good data
		return err
	}
	for _, damage := range []error{
		fsm.ErrCorrupt, store.ErrDiverged, raftlog.ErrDamaged, quiet.ErrDamaged, ErrSnapshot, ErrGap, ErrRolledBack,
	} {
		if errors.Is(err, damage) {
			return fmt.Errorf("%w: "+ComeBack, err)
		}
	}
	return err
}
