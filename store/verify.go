package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/uncached"
	"github.com/hexrdev/hexrd/seal"
)

const tableSuffix = ".sst"

// TableError is the fsm.ErrCorrupt of a checkpoint whose manifest is whole, but whose tables have bad blocks.
type TableError struct {
	Tables []string // their file names
	// Repairable means that all live rows are readable: the bad blocks hold only filters or deleted ranges. A compaction may still
	// read them, so no store may run on these tables.
	Repairable bool

	readFailed bool // the disk refuses to read a part of a table, so the table cannot be copied, whatever that part holds
}

func (e *TableError) Error() string {
	rows := "some live rows are unreadable"
	if e.Repairable {
		rows = "all live rows are readable"
	} else if e.readFailed {
		rows = "the disk cannot read a table, so no backup or snapshot can copy it"
	}
	return fmt.Sprintf("%v: bad blocks in %s; %s", fsm.ErrCorrupt, strings.Join(e.Tables, ", "), rows)
}

func (e *TableError) Unwrap() error { return fsm.ErrCorrupt }

// Verify checks a checkpoint's manifest and every block of its tables, and that it opens with these keys. Damage is fsm.ErrCorrupt,
// and a *TableError if only tables have it.
func Verify(ctx context.Context, dir string, keys *seal.Keyring) error {
	err := readCheckpoint(dir, func(db *pebble.DB, tables []string) error {
		bad := &TableError{}
		for _, table := range tables {
			content, err := os.ReadFile(filepath.Join(dir, table))
			if err = errors.Join(err, ctx.Err()); uncached.Inconclusive(err) {
				return err
			}
			if err != nil || checkBlocks(content) != nil {
				bad.Tables, bad.readFailed = append(bad.Tables, table), bad.readFailed || err != nil
			}
		}
		if len(bad.Tables) == 0 {
			return nil
		}
		if bad.readFailed {
			return bad
		}
		err := eachLiveRow(ctx, db, func(_, _ []byte) error { return nil })
		if uncached.Inconclusive(err) {
			return err
		}
		bad.Repairable = err == nil
		return bad
	})
	if err == nil {
		_, err = Inspect(dir, keys)
	}
	return err
}

// VerifyManifest is the part of Verify that reads no table.
func VerifyManifest(dir string) error {
	return readCheckpoint(dir, func(*pebble.DB, []string) error { return nil })
}

// readCheckpoint opens a checkpoint for read, unless its manifest is damaged. Pebble mistakes a bad record for the manifest's end, and
// silently opens an earlier state. But a checkpoint has only the tables in use, so the manifest must list exactly those.
func readCheckpoint(dir string, read func(db *pebble.DB, tables []string) error) error {
	if err := checkPebbleFormat(dir); err != nil {
		return err
	}
	return quiet.Guard("a store copy", func() (err error) {
		options := pebbleOptions(tableSize, slog.New(slog.DiscardHandler), nil)
		options.DisableConsistencyCheck = true // or a truncated table would look like damage to the manifest
		db, err := openWith(dir, options)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, db.Close()) }()
		listed, err1 := tablesOf(db)
		present, err2 := tablesIn(dir)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if !slices.Equal(listed, present) {
			return fmt.Errorf("%w: the MANIFEST does not match the tables beside it", fsm.ErrCorrupt)
		}
		return read(db, listed)
	})
}

// tablesOf returns the sorted file names of a database's live tables. They hold all of its data, and each is one whole table, because
// our options make no blob files or virtual tables. TestOnlyPlainTables pins that.
func tablesOf(db *pebble.DB) (names []string, err error) {
	levels, err := db.SSTables()
	for _, table := range slices.Concat(levels...) {
		names = append(names, table.BackingSSTNum.String()+tableSuffix)
	}
	slices.Sort(names)
	return names, err
}

// tablesIn returns the sorted file names of the tables in a directory.
func tablesIn(dir string) (names []string, err error) {
	files, err := os.ReadDir(dir)
	for _, f := range files {
		if filepath.Ext(f.Name()) == tableSuffix {
			names = append(names, f.Name())
		}
	}
	return names, err
}

// checkBlocks checks every checksum in a table. Its reader has no block cache, and reports to no database.
func checkBlocks(table []byte) error {
	if err := quiet.Guard("a table", func() error {
		r, err := sstable.NewMemReader(table, sstable.ReaderOptions{})
		if err != nil {
			return err
		}
		return errors.Join(r.ValidateBlockChecksums(), r.Close())
	}); err != nil {
		return fmt.Errorf("%w: a table has a bad block", fsm.ErrCorrupt) // Pebble's own text may quote the block
	}
	return nil
}

// eachLiveRow visits the live rows in key order, still sealed.
func eachLiveRow(ctx context.Context, db *pebble.DB, visit func(key, value []byte) error) (err error) {
	it, err := db.NewIterWithContext(ctx, nil)
	if err != nil {
		return damaged(err)
	}
	defer func() { err = damaged(errors.Join(err, it.Close())) }()
	for it.First(); it.Valid() && ctx.Err() == nil; it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		if err := visit(it.Key(), value); err != nil {
			return err
		}
	}
	return ctx.Err()
}
