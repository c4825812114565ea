package store

import (
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/fsm"
)

// Each flush adds a layer to Pebble's level 0, and compactions remove them. Reads look into every layer, so their number needs a limit.
const (
	// healthyLayers is where writes wait for a compaction. It is Pebble's default.
	healthyLayers = 12
	// damagedLayers is the limit once a compaction has failed, since waiting may then not help. It is up to 4 GiB of writes.
	damagedLayers = 250

	layersPause = 10 * time.Millisecond
)

var errLevel0Full = fmt.Errorf("%w: its compactions keep failing, and it can take no more writes without them", fsm.ErrCorrupt)

// awaitLevel0 returns once level 0 has room for more writes. It replaces Pebble's own limit, which is fixed when the database opens, and
// whose wait nothing can end, not even Close. The caller holds apply.
func (s *Store) awaitLevel0() error {
	if !s.background.flushed.Swap(false) {
		return nil
	}
	for {
		layers, failing := s.db.Metrics().Levels[0].Sublevels, s.background.scheduler.hasFailed()
		switch {
		case layers < healthyLayers, failing && layers < damagedLayers:
			return nil
		case failing:
			s.background.flushed.Store(true) // so that the next write fails too
			return errLevel0Full
		case !s.background.scheduler.hasWork():
			// Pebble counts the tables that hold one key. If each table overlaps only its neighbors, there are many layers, but at
			// most two tables for any key. Reads are then fast, and no compaction comes.
			return nil
		}
		select {
		case <-time.After(layersPause):
		case <-s.broken.done:
			return s.broken.err
		}
	}
}
