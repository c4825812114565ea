package store

import (
	"encoding/binary"
	"errors"

	"github.com/hexrdev/hexrd/fsm"
)

// FirstDue returns the earliest time in the expiry queue, in unix nanoseconds, or 0 if the queue is empty. A time in the past shows
// how far the sweeps lag.
//
// If a bad block hides the queue, it returns the cluster's time. A leader then proposes a sweep, and exits at that entry. Otherwise it
// would leave expired values on the healthy nodes for as long as it leads.
func (s *Store) FirstDue() int64 {
	r, done := s.rows()
	defer done()
	key, err := r.first(fsm.TableExpiry)
	if errors.Is(err, fsm.ErrCorrupt) {
		return s.State().Time
	}
	if err != nil || key == nil {
		return 0
	}
	return int64(binary.BigEndian.Uint64(key))
}
