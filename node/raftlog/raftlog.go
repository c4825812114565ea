// Package raftlog keeps what raft must not forget: its log, its current term, and its last vote.
//
// An entry passes three layers on its way to the disk:
//
//	logCache   keeps the newest entries in memory, for followers
//	sealedLog  encrypts entries
//	diskLog    stores them with raft-wal, finds what is damaged or lost, and reports a disk that fails or hangs
package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/hexrdev/hexrd/seal"
)

var (
	// ErrDamaged: the log, term or vote can't be read, or lost something that was stored.
	ErrDamaged = errors.New("the raft log is damaged")
	// ErrDisk: the disk failed or hangs.
	ErrDisk = errors.New("the disk failed or hangs")
)

// Config of a Log. Only Keys is required.
type Config struct {
	Keys   *seal.Keyring // seals entries, term and vote
	Logger *slog.Logger  // nil: no log
	// Hang is how long a write may take before the disk counts as hanging; 0: 10 s.
	Hang time.Duration
	// Failed is called with ErrDisk when a write fails, and while one hangs.
	Failed func(error)
	// Halt is called when an entry can't be read, or term or vote can't be stored. Raft panics
	// once it is told: Halt need not return.
	Halt func(error)
	// OnWrite is told how long each write of entries, a term or a vote took.
	OnWrite func(time.Duration)
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Hang == 0 {
		c.Hang = 10 * time.Second
	}
	if c.Failed == nil {
		c.Failed = func(error) {}
	}
	if c.Halt == nil {
		c.Halt = func(error) {}
	}
	if c.OnWrite == nil {
		c.OnWrite = func(time.Duration) {}
	}
	return c
}

// Log holds the entries of raft's log, and raft's term and vote. It is safe for concurrent use.
type Log struct {
	raft.LogStore    // the entries
	raft.StableStore // term and vote

	disk  *diskLog
	votes *sealedVotes
	timer *writeTimer
}

// Open opens the log in a directory, or makes an empty one.
func Open(dir string, c Config) (*Log, error) {
	c = c.withDefaults()
	votes, disk, err := openFiles(dir, c.Logger, watchdog{c.Hang, c.Failed})
	if err != nil {
		return nil, err
	}
	// If a sync failed before this start, the kernel treats data as written that is only in memory. So write it again. Term and vote
	// are already safe, because raft-boltdb commits a transaction whenever it opens them.
	if err := disk.storeAgain(); err != nil {
		return nil, errors.Join(fmt.Errorf("rewrite the end of the raft log: %w", err), votes.Close(), disk.Close())
	}
	if disk.segments.full {
		if err := errors.Join(disk.beginSegment(), disk.Close(), votes.Close()); err != nil {
			return nil, fmt.Errorf("start the next raft log segment: %w", err)
		}
		return Open(dir, c)
	}
	timer := newWriteTimer(c.Logger, c.OnWrite)
	sealed := &sealedVotes{votes: votes, path: filepath.Join(dir, votesFile), keys: c.Keys, halt: c.Halt, timer: timer}
	return &Log{LogStore: newLogCache(sealedLog{disk, c.Keys, c.Halt}), StableStore: sealed, disk: disk, votes: sealed, timer: timer}, nil
}

// openFiles opens the file of term and vote, and then the entries, or makes them in that order. Raft stores a term only after both.
// So a later one without an earlier one means that files were lost, and empty ones must not take their place.
func openFiles(dir string, log *slog.Logger, w watchdog) (*raftboltdb.BoltStore, *diskLog, error) {
	if err := checkEndFormat(filepath.Join(dir, endFile)); err != nil { // first: opening the other files writes to them
		return nil, nil, err
	}
	if isMissing(dir, votesFile) && !isNew(dir) {
		return nil, nil, fmt.Errorf("%w: its term and vote are missing", ErrDamaged)
	}
	votes, err := openVotes(dir) // its lock tells of another process
	if err != nil {
		return nil, nil, err
	}
	hasTerm, err := raft.HasExistingState(raft.NewInmemStore(), votes, raft.NewDiscardSnapshotStore())
	if hasTerm && isMissing(dir, endFile) {
		err = fmt.Errorf("%w: it has a term, but its end-of-log record is missing", ErrDamaged)
	}
	if err != nil {
		return nil, nil, errors.Join(err, votes.Close())
	}
	disk, err := openDisk(dir, log, w)
	if err != nil {
		return nil, nil, errors.Join(err, votes.Close())
	}
	return votes, disk, nil
}

// isNew reports that a directory has none of the log's files.
func isNew(dir string) bool {
	return isMissing(dir, votesFile) && isMissing(dir, walDir) && isMissing(dir, endFile)
}

func isMissing(dir, file string) bool {
	_, err := os.Stat(filepath.Join(dir, file))
	return errors.Is(err, fs.ErrNotExist)
}

// Exists reports whether a directory holds an entry, a term or a vote. It needs no keys.
func Exists(dir string) (exists bool, err error) {
	if isNew(dir) {
		return false, nil
	}
	votes, disk, err := openFiles(dir, slog.New(slog.DiscardHandler), watchdog{})
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, disk.Close(), votes.Close()) }()
	return raft.HasExistingState(disk, votes, raft.NewDiscardSnapshotStore())
}

// LastEntry returns where the log in a directory ends; zero if it is empty. It needs no keys.
func LastEntry(dir string) (index, term uint64, err error) {
	votes, disk, err := openFiles(dir, slog.New(slog.DiscardHandler), watchdog{})
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, disk.Close(), votes.Close()) }()
	if index, err = disk.LastIndex(); err != nil || index == 0 {
		return 0, 0, err
	}
	var last raft.Log
	err = disk.GetLog(index, &last)
	return index, last.Term, err
}

// IsMonotonic tells raft that the log takes no holes.
func (l *Log) IsMonotonic() bool { return l.disk.IsMonotonic() }

// End returns the index of the last entry, and raft's current term. Both are 0 in an empty log.
func (l *Log) End() (index, term uint64, err error) {
	index, err1 := l.LastIndex()
	term, err2 := l.votes.currentTerm()
	if err := errors.Join(err1, err2); err != nil {
		return 0, 0, fmt.Errorf("read the end of the raft log: %w", err)
	}
	return index, term, nil
}

// SetTerm stores raft's current term, in a log that raft has not opened yet.
func (l *Log) SetTerm(term uint64) error { return l.SetUint64(keyTerm, term) }

// ResealVote seals term and vote with the active storage key, where another one sealed them.
func (l *Log) ResealVote() error { return l.votes.reseal() }

// SegmentSize is the disk space that each of the log's files takes from its creation on, in bytes. It is raft-wal's default.
const SegmentSize = 64 << 20

// Segments returns the index at which each of the log's files begins, in ascending order. It includes those that wait to be removed.
func (l *Log) Segments() ([]uint64, error) {
	byID, err := l.disk.segments.List()
	return slices.Sorted(maps.Values(byID)), err
}

// Writes counts the writes to the log since it was opened. Each waits for at least one sync.
func (l *Log) Writes() uint64 { return l.disk.writes.Load() }

// Close closes the files. Raft must have ended.
func (l *Log) Close() error { return errors.Join(l.votes.votes.Close(), l.disk.Close()) }
