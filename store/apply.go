package store

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/store/storepb"
)

// errInterrupted is the store's failure while it applies an entry, so a panic leaves it failed. Raft goes on with the next
// entries until it is stopped, and the store must not skip one.
var errInterrupted = errors.New("an earlier entry was only partially applied")

// Apply decides the accesses of an entry and returns a result for each. It skips an index that is already applied, and returns nil
// results. With capture, granted gets carry their sealed values; only the leader's results reach callers, so followers don't need
// them. An error is fatal: the disk has all of the entry or nothing, and the node must stop.
func (s *Store) Apply(index, term uint64, data []byte, capture bool) ([]*fsmpb.Result, error) {
	s.apply.Lock()
	defer s.apply.Unlock()
	if s.failed != nil {
		return nil, s.failed
	}
	if index <= s.State().Index {
		return nil, nil
	}
	s.failed = errInterrupted
	results, err := s.applyEntry(index, term, data, capture)
	if err != nil {
		s.failed = fmt.Errorf("apply entry %d: %w", index, err)
		return nil, s.failed
	}
	s.failed = nil
	return results, nil
}

func (s *Store) applyEntry(index, term uint64, data []byte, capture bool) ([]*fsmpb.Result, error) {
	before := s.State()
	e, err := fsm.Decode(data, before)
	if err != nil {
		return nil, err
	}
	if err := s.check(e.GetCheck()); err != nil {
		return nil, err
	}
	w := newWriter(reader{s.db, s.codec}, s.cache)
	st, results, rows := fsm.Apply(w, before, e, index, term, capture)
	if w.failed != nil {
		return nil, w.failed
	}
	s.auditLog.mu.Lock()
	defer s.auditLog.mu.Unlock()
	if err := s.auditLog.append(w, rows); err != nil {
		return nil, err
	}
	if st.RemovedRows != before.RemovedRows {
		s.auditLog.remove(w, st.RemovedRows)
	}
	fault.Point("apply.decided")
	if err := s.commit(w, st); err != nil {
		return nil, err
	}
	fault.Point("apply.committed")
	if len(rows) > 0 {
		s.rowsAdded.Fire()
	}
	return results, nil
}

// commit writes what a transaction changed, and publishes the state after it.
func (s *Store) commit(w *writer, st *fsm.State) error {
	w.Set(tableHeader, nil, &storepb.Header{Format: storeFormat + st.Level, ClusterId: st.ClusterID[:], Range: s.auditLog.tree.Hashes()})
	w.noteErased(st.Index)
	if err := s.awaitLevel0(); err != nil {
		return err
	}
	if err := w.commit(s.db); err != nil {
		return err
	}
	// After a crash, a node replays its log only once there is a leader. So flush what it needs earlier: the members and their disks,
	// to elect that leader, and the keys, so that it never goes back to a replaced recovery key. A new level is flushed so that an
	// older hexrd refuses the store when it starts.
	before := s.State()
	if st.Members != before.Members || st.Configuration != before.Configuration || st.Keys != before.Keys || st.Level != before.Level {
		if err := s.flush(); err != nil {
			return fmt.Errorf("flush store: %w", err)
		}
	}
	s.state.Store(st)
	s.applied.Fire()
	if st.Differs(before) {
		s.changed.Fire()
	}
	s.watchers.wake(w.written)
	return nil
}

// check detects divergence: it compares the leader's audit root with this node's at the same size. The leader computed it from entries
// before this one. This node has applied them all, so it must have at least as many rows.
func (s *Store) check(c *fsmpb.Check) error {
	if c == nil {
		return nil
	}
	if c.GetSize() > s.State().Size {
		return fmt.Errorf("%w: %d audit rows, the leader had %d", ErrDiverged, s.State().Size, c.GetSize())
	}
	root, err := s.auditLog.root(c.GetSize(), reader{s.db, s.codec})
	if err != nil {
		return err
	}
	if !bytes.Equal(root[:], c.GetRoot()) {
		return fmt.Errorf("%w: at %d audit rows", ErrDiverged, c.GetSize())
	}
	return nil
}

// StoreConfiguration keeps raft's committed configuration with the state.
func (s *Store) StoreConfiguration(index uint64, servers []*fsmpb.Server) error {
	s.apply.Lock()
	defer s.apply.Unlock()
	if s.failed != nil {
		return s.failed
	}
	before := s.State()
	if index <= before.Configuration.GetIndex() {
		return nil
	}
	w := newWriter(reader{s.db, s.codec}, s.cache)
	s.failed = errInterrupted
	s.failed = s.commit(w, before.WithConfiguration(w, index, servers))
	return s.failed
}
