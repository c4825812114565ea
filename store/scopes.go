package store

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// RecordScopes returns the scope of each of up to count records, from a record key on (nil: the first). The following page begins
// at next, which is nil at the end.
func (s *Store) RecordScopes(from []byte, count int) (scopes []string, next []byte, err error) {
	r, done := s.rows()
	defer done()
	bounds := tableBounds(fsm.TableHead)
	bounds.LowerBound = fullKey(fsm.TableHead, from)
	err = r.scan(bounds, func(it *pebble.Iterator) (more bool, err error) {
		if len(scopes) == count {
			next = slices.Clone(it.Key()[1:])
			return false, nil
		}
		var h fsmpb.Head
		err = r.rowAt(it, &h)
		scopes = append(scopes, h.GetScope())
		return true, err
	})
	return scopes, next, err
}
