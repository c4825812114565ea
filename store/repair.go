package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/seal"
)

// compactionBytes is the room that a database needs beside its tables, to merge those of level 0.
const compactionBytes = level0Tables * tableSize

// Repair is Verify for a checkpoint that a store will run on. If the damage is [TableError.Repairable], it copies the live rows into
// new tables, and returns the names of the damaged ones. Without room for that copy, its error says how much is needed.
//
// It works in dir's parent. The caller must discard that directory after a crash.
func Repair(ctx context.Context, dir string, keys *seal.Keyring) (damagedTables []string, err error) {
	err = Verify(ctx, dir, keys)
	bad, ok := errors.AsType[*TableError](err)
	if !ok || !bad.Repairable {
		return nil, err
	}
	if err := rewrite(ctx, dir); err != nil {
		return nil, fmt.Errorf("copy the live rows out of damaged tables: %w", err)
	}
	return bad.Tables, Verify(ctx, dir, keys)
}

func rewrite(ctx context.Context, dir string) (err error) {
	work, err := os.MkdirTemp(filepath.Dir(dir), "repair-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, durable.RemoveAll(work)) }()
	if err := readCheckpoint(dir, func(from *pebble.DB, _ []string) error {
		needed := tableBytes(from) + compactionBytes
		if free, total := durable.Space(dir); total > 0 && free < needed {
			return fmt.Errorf("the copy needs %d MiB, but only %d MiB are free in %s", needed>>20+1, free>>20, filepath.Dir(dir))
		}
		return copyRows(ctx, from, work)
	}); err != nil {
		return err
	}
	if err := durable.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(work, nextDir), dir); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(dir))
}

// copyRows fills a new database in work, and makes a checkpoint of it in work's nextDir.
func copyRows(ctx context.Context, from *pebble.DB, work string) (err error) {
	to := &Store{cfg: Config{Dir: work}, log: slog.New(slog.DiscardHandler), broken: broken{done: make(chan struct{})}}
	if to.db, err = openPebble(filepath.Join(work, dbDir), tableSize, to.log, to.newBackground()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.db.Close()) }()
	unflushed := 0
	if err := eachLiveRow(ctx, from, func(key, value []byte) error {
		// On a full disk, flush fails, whereas Set would wait forever once the memtables are full.
		if unflushed += len(key) + len(value); unflushed > tableSize/2 {
			unflushed = 0
			if err := to.flush(); err != nil {
				return err
			}
		}
		return to.db.Set(key, value, pebble.NoSync)
	}); err != nil {
		return err
	}
	return to.Checkpoint(filepath.Join(work, nextDir))
}
