package store

import (
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// CountSecrets counts the records that are not deleted. It reads the head of each.
func (s *Store) CountSecrets(ctx context.Context) (count uint64, err error) {
	r, done := s.rows()
	defer done()
	err = r.scan(tableBounds(fsm.TableHead), func(it *pebble.Iterator) (more bool, err error) {
		var h fsmpb.Head
		if err := r.rowAt(it, &h); err != nil {
			return false, err
		}
		if current := fsm.CurrentVersion(&h); h.GetDeletedAt() == 0 && current != nil && !current.GetDestroyed() && current.GetDeletedAt() == 0 {
			count++
		}
		return true, ctx.Err()
	})
	return count, err
}
