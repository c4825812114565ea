package store

import "context"

// Changed returns a channel that is closed at the next change that fsm.State.Differs reports. To miss no change, get the channel
// first, then read the state, then wait.
func (s *Store) Changed() <-chan struct{} { return s.changed.Next() }

// RowsAdded returns a channel that is closed when audit rows are appended next.
func (s *Store) RowsAdded() <-chan struct{} { return s.rowsAdded.Next() }

// WaitApplied returns once the entry at index is in the store, or an error when
// ctx ends or the store closes.
func (s *Store) WaitApplied(ctx context.Context, index uint64) error {
	for {
		next := s.applied.Next()
		if s.State().Index >= index {
			return nil
		}
		select {
		case <-next:
		case <-s.closed:
			return ErrClosed
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
