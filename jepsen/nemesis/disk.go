package nemesis

import (
	"context"
	"syscall"
	"time"
)

// Disk is the file system under the directory of one node. Its methods are safe
// for concurrent use; all but Close may be called while a node runs on it.
type Disk interface {
	Slow(delay time.Duration) error // delay writes and syncs; 0 ends the fault
	Fail(err syscall.Errno) error   // writes and syncs return err, such as EIO; 0 ends the fault
	Fill(full bool) error           // writes that need room return ENOSPC
	Lose() error                    // forget what was never synced; after a kill, while nobody has files open
	Tear() error                    // as Lose, but part of what was not synced is kept
	Close() error                   // unmount
}

// Mount mounts a Disk on dir, which must exist and be empty. The disk keeps its content in the directory backing, and
// draws its random choices from seed.
type Mount func(ctx context.Context, dir, backing string, seed uint64) (Disk, error)
