package store

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/internal/uncached"
)

// Scrub checks every block of the tables that are live now, as the disk has them, at no more than rate bytes a second. It calls found
// with the file name of each damaged one, and with Manifest if that cannot be read. It holds no lock and pins no table while it reads.
// An error means that it did not check all tables.
func (s *Store) Scrub(ctx context.Context, rate int64, found func(table string, cause error)) error {
	db, tables, err := s.liveTables()
	if err != nil {
		return err
	}
	if cause := s.readManifest(ctx, rate); uncached.Inconclusive(cause) {
		return cause
	} else if current, _, _ := s.liveTables(); cause != nil && current == db {
		found(Manifest, cause)
	}
	for _, table := range tables {
		content, cause := uncached.ReadFile(ctx, filepath.Join(s.cfg.Dir, dbDir, table), rate)
		if uncached.Inconclusive(cause) {
			return cause
		}
		if cause == nil {
			cause = checkBlocks(content)
		}
		if cause == nil {
			continue
		}
		// A table that a compaction has replaced is truncated and removed, also while it is read. After Restore, its name may be reused.
		current, live, err := s.liveTables()
		if err != nil {
			return err
		}
		if current == db && slices.Contains(live, table) {
			found(table, cause)
		}
	}
	s.eraseFrom.Store(0)
	return nil
}

// Uses reports whether the table with this file name is live. A checkpoint also keeps tables that a compaction has since replaced.
func (s *Store) Uses(table string) bool {
	_, live, _ := s.liveTables() // a closed store uses none
	return slices.Contains(live, table)
}

// liveTables returns db only so that the caller can tell whether Restore has replaced it.
func (s *Store) liveTables() (db *pebble.DB, tables []string, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return nil, nil, ErrClosed
	}
	tables, err = tablesOf(s.db)
	return s.db, tables, err
}
