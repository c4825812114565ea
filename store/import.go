package store

import (
	"fmt"

	"github.com/hexrdev/hexrd/fsm"
)

// Import writes a part of a converted cluster's state, as if it were the log entry at index. It is only for a store that no node
// has run on. After an error, discard the store.
func (s *Store) Import(index, term uint64, part fsm.Import) error {
	s.apply.Lock()
	defer s.apply.Unlock()
	if s.failed != nil {
		return s.failed
	}
	w := newWriter(reader{s.db, s.codec}, s.cache)
	st, rows, err := part.Apply(w, s.State(), index, term)
	if err != nil {
		return fmt.Errorf("import: %w", err)
	}
	s.auditLog.mu.Lock()
	defer s.auditLog.mu.Unlock()
	if err := s.auditLog.append(w, rows); err != nil {
		return fmt.Errorf("import: %w", err)
	}
	return s.commit(w, st)
}
