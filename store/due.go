package store

import (
	"encoding/binary"

	"github.com/hexrdev/hexrd/fsm"
)

// FirstDue returns the earliest time in the expiry queue, in unix nanoseconds, or 0 if the queue is empty. A time in the past shows
// how far the sweeps lag.
func (s *Store) FirstDue() int64 {
	r, done := s.rows()
	defer done()
	key, err := r.first(fsm.TableExpiry)
	if err != nil || key == nil {
		return 0
	}
	return int64(binary.BigEndian.Uint64(key))
}
