package store

import (
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/hexrdev/hexrd/internal/durable"
)

// files is the file system of the store's database. It removes files so that the raft log's syncs don't wait for it.
type files struct{ vfs.FS }

func (f files) Remove(name string) error { return durable.Remove(name) }
func (f files) Unwrap() vfs.FS           { return f.FS }

// unlockedFiles is the file system of a checkpoint. Pebble locks a directory even to read it, but nothing writes to a
// checkpoint, and a leader may send one to several followers at once.
type unlockedFiles struct{ vfs.FS }

func (unlockedFiles) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
func (f unlockedFiles) Unwrap() vfs.FS               { return f.FS }
