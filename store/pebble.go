package store

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/quiet"
)

const (
	// pebbleFormat is pinned. Pebble upgrades a database to this format when it opens it, so following the library's newest one
	// would keep the previous hexrd from opening the store again.
	pebbleFormat = pebble.FormatValueSeparation

	memTableSize = 16 << 20
	blockCache   = 64 << 20

	// Most rows are read soon after they are written, from memory, or never. So level 0 may hold more and larger tables before they
	// are merged. Bloom filters, with filterBits bits for each key, save reads of tables that lack a key.
	level0Tables = 8
	tableSize    = 8 << 20
	filterBits   = 10
)

// openPebble opens a database directory, read-only if b is nil. Pebble's write-ahead log is off, since the raft log serves as
// one. A crash leaves a prefix of the batches.
func openPebble(dir string, size int64, log *slog.Logger, b *background) (*pebble.DB, error) {
	db, err := openWith(dir, pebbleOptions(size, log, b))
	if err != nil && b != nil {
		b.scheduler.Unregister() // a failed Open does not
	}
	return db, err
}

func openWith(dir string, options *pebble.Options) (*pebble.DB, error) {
	cache := pebble.NewCache(blockCache)
	defer cache.Unref()
	options.Cache = cache
	db, err := pebble.Open(dir, options)
	if err == nil {
		return db, nil
	}
	var errno syscall.Errno                                // the file system's: full, locked, not permitted
	if errors.As(err, &errno) && errno != syscall.ENOENT { // a missing file is damage
		return nil, fmt.Errorf("open store: %w", err)
	}
	return nil, fmt.Errorf("%w: open: %w", fsm.ErrCorrupt, err)
}

func pebbleOptions(size int64, log *slog.Logger, b *background) *pebble.Options {
	readOnly := b == nil
	options := &pebble.Options{
		L0CompactionThreshold: level0Tables, TargetFileSizes: [7]int64{size, size, size, size, size, size, size}, LBaseMaxBytes: 8 * size,
		DisableWAL: true, FS: files{vfs.Default}, FormatMajorVersion: pebbleFormat, MemTableSize: memTableSize,
		Logger: quiet.Library{
			Log: log, Message: "the store's database reported a failure; check the disk",
			Info: quiet.Never, Warn: slog.LevelWarn, Error: slog.LevelError,
		},
		ReadOnly: readOnly, ErrorIfNotExists: readOnly,
		L0StopWritesThreshold: math.MaxInt32, // see awaitLevel0
	}
	if readOnly {
		options.FS = unlockedFiles{vfs.Default}
		options.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}} // Pebble's own would panic
	} else {
		options.EventListener, options.Experimental.CompactionScheduler = b.listener(), b.scheduler
	}
	for i := range options.Levels {
		options.Levels[i].FilterPolicy = bloom.FilterPolicy(filterBits)
		options.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression } // what is sealed does not shrink
	}
	return options
}

// damaged says in our words that a table can't be read.
func damaged(err error) error {
	if pebble.IsCorruptionError(err) && !errors.Is(err, fsm.ErrCorrupt) {
		return fmt.Errorf("%w: a table can't be read", fsm.ErrCorrupt)
	}
	return err
}
