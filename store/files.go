package store

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/uncached"
)

// files is the file system of the store's database. It removes files so that the raft log's syncs don't wait for it.
type files struct{ vfs.FS }

func (f files) Remove(name string) error { return durable.Remove(name) }
func (f files) Unwrap() vfs.FS           { return f.FS }

// Open marks a table that the disk cannot read as corrupt, so that Pebble reports a bad sector like a bad checksum.
func (f files) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(name, options...)
	switch {
	case filepath.Ext(name) != tableSuffix:
		return file, err
	case errors.Is(err, syscall.EIO):
		return nil, asCorruption(err)
	case err != nil:
		return nil, err
	}
	return tableFile{file}, nil
}

type tableFile struct{ vfs.File }

// ReadAt also takes the end of the file for damage, since Pebble knows a table's size.
func (t tableFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := t.File.ReadAt(p, offset)
	if err != nil && !uncached.Inconclusive(err) {
		err = asCorruption(err)
	}
	return n, err
}

func asCorruption(err error) error { return fmt.Errorf("%w: %w", pebble.ErrCorruption, err) }

// unlockedFiles is the file system of a checkpoint. Pebble locks a directory even to read it, but nothing writes to a
// checkpoint, and a leader may send one to several followers at once.
type unlockedFiles struct{ vfs.FS }

func (unlockedFiles) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
func (f unlockedFiles) Unwrap() vfs.FS               { return f.FS }
