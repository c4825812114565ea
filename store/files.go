package store

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/hexrdev/hexrd/internal/durable"
)

// files is the file system of the store's database. It removes files so that the raft log's syncs don't wait for it.
type files struct{ vfs.FS }

func (f files) Remove(name string) error { return durable.Remove(name) }
func (f files) Unwrap() vfs.FS           { return f.FS }
