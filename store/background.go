package store

import (
	"fmt"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// background follows the flushes, compactions and errors of one writable database.
type background struct {
	scheduler *scheduler
	flushed   atomic.Bool // since awaitLevel0 last looked
	damaged   func(table string, cause error)
	failed    func(error) // gets all other errors
}

func (s *Store) newBackground() *background {
	b := &background{scheduler: newScheduler(), damaged: s.noteDamage, failed: s.noteError}
	b.flushed.Store(true)
	return b
}

func (b *background) listener() *pebble.EventListener {
	return &pebble.EventListener{
		FlushEnd:        func(pebble.FlushInfo) { b.flushed.Store(true) },
		CompactionEnd:   b.scheduler.noteEnd,
		BackgroundError: b.noteError,
		DataCorruption: func(info pebble.DataCorruptionInfo) { // Pebble's own would panic
			table := filepath.Base(info.Path)
			b.damaged(table, fmt.Errorf("%w: %s can't be read", fsm.ErrCorrupt, table))
		},
	}
}

// noteError lets a bad block fail only the work that met it, since a failed compaction changes nothing.
func (b *background) noteError(err error) {
	if !pebble.IsCorruptionError(err) {
		b.failed(err)
		return
	}
	// Besides compactions, only Pebble's collector of statistics reads tables in the background. It also retries at once, but it holds
	// no lock when it reports an error, so it can pause here.
	if !b.scheduler.failedWith(err) {
		sleep.For(b.scheduler.open, minRetryPause)
	}
}

func (s *Store) noteDamage(table string, cause error) {
	if s.cfg.Damaged != nil {
		s.cfg.Damaged(table, cause)
	}
}
