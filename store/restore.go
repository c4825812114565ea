package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/fault"
)

// The directories within Config.Dir.
const (
	dbDir   = "db"
	nextDir = "next" // a whole database that is about to replace the one in dbDir
)

// Restore replaces the content by that of a checkpoint directory on the same
// file system, whose files are durable; the directory is moved in. It is durable
// before it returns: a crash on the way leaves the old content or the new.
func (s *Store) Restore(dir string) error {
	if err := VerifyManifest(dir); err != nil {
		return err
	}
	if _, err := Inspect(dir, s.codec.keys); err != nil {
		return err
	}
	s.apply.Lock()
	defer s.apply.Unlock()
	if err := s.swap(dir); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	s.applied.Fire()
	s.rowsAdded.Fire()
	s.changed.Fire()
	s.watchers.wakeAll()
	return nil
}

// swap closes the database, and opens the one in dir in its place.
func (s *Store) swap(dir string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db == nil {
		return ErrClosed
	}
	if err := os.Rename(dir, filepath.Join(s.cfg.Dir, nextDir)); err != nil {
		return err
	}
	fault.Point("restore.moved")
	if err := s.db.Close(); err != nil {
		s.log.Warn("the replaced store did not close cleanly", "error", err)
	}
	s.db = nil
	s.failed = s.load()
	fault.Point("restore.loaded")
	return s.failed
}

// finishRestore replaces the database by the next one, if there is one. A crash may cut it off at any point, since the next start
// calls it again.
func finishRestore(dir string) error {
	db, next := filepath.Join(dir, dbDir), filepath.Join(dir, nextDir)
	if _, err := os.Stat(next); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := durable.SyncDir(dir); err != nil { // the next one must survive a power cut before the old one goes
		return err
	}
	if err := errors.Join(durable.RemoveAll(db), durable.SyncDir(dir)); err != nil {
		return err
	}
	fault.Point("restore.removed")
	if err := os.Rename(next, db); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}
