package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"syscall"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/internal/uncached"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store/storepb"
)

// CheckpointMeta describes the state that a checkpoint holds.
type CheckpointMeta struct {
	Index, Term   uint64
	Configuration *fsmpb.Configuration
	Clean         uint32 // as ResealState
}

// Checkpoint copies the store into dir, which must not exist, using hard links. Apply may run meanwhile. The copy holds at least the
// entries that were applied before the call. A store that has failed refuses, since raft would drop the entries that it lacks.
func (s *Store) Checkpoint(dir string) error {
	s.apply.Lock()
	failed := s.failed
	s.apply.Unlock()
	if failed != nil {
		return fmt.Errorf("copy the store: %w", failed)
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if err := s.flush(); err != nil {
		return fmt.Errorf("copy the store: flush: %w", err)
	}
	fault.Point("checkpoint.flushed")
	err := s.db.Checkpoint(dir)
	if err == nil {
		err = VerifyManifest(dir)
	}
	if _, fromSystem := errors.AsType[syscall.Errno](err); fromSystem {
		if cause := s.readManifest(context.Background(), uncached.Unlimited); cause == nil || uncached.Inconclusive(cause) {
			return fmt.Errorf("copy the store: %w", err) // such as a full disk
		}
	}
	s.badManifest.Store(err != nil)
	if err != nil {
		return fmt.Errorf("copy the store: %w: its MANIFEST cannot be copied: %w", fsm.ErrCorrupt, err)
	}
	return nil
}

// ManifestIsDamaged reports whether the last Checkpoint found that. Only a checkpoint and the next Open check the live manifest's content.
func (s *Store) ManifestIsDamaged() bool { return s.badManifest.Load() }

// Inspect says where the store in a checkpoint's directory stands, and that it
// opens with these keys.
func Inspect(dir string, keys *seal.Keyring) (CheckpointMeta, error) {
	if err := checkPebbleFormat(dir); err != nil {
		return CheckpointMeta{}, err
	}
	db, err := openPebble(dir, tableSize, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return CheckpointMeta{}, err
	}
	r := reader{db, newCodec(keys)}
	st, _, err := loadState(r)
	var resealed storepb.Reseal
	if err == nil {
		_, err = r.get(tableReseal, nil, &resealed)
	}
	if err := errors.Join(err, db.Close()); errors.Is(err, fsm.ErrUnknownFormat) {
		return CheckpointMeta{}, err
	} else if err != nil {
		return CheckpointMeta{}, fmt.Errorf("inspect a store copy: %w", err)
	}
	return CheckpointMeta{Index: st.Index, Term: st.Term, Configuration: st.Configuration, Clean: resealed.GetClean()}, nil
}
