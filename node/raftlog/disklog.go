package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/quiet"
)

const walDir = "wal"

// diskLog stores entries with raft-wal. Damage that raft-wal would overlook or panic at becomes ErrDamaged, because a log that lost
// acknowledged entries must not be used.
type diskLog struct {
	*wal.WAL
	watchdog
	dir      string
	segments *walSegments
	meta     *metadb.BoltMetaDB // raft-wal's list of segments
	end      *logEnd
	writes   atomic.Uint64
	panicked atomic.Bool
	holds    holds
	deleting sync.Mutex // a compaction may run while raft empties the log
}

// openDisk opens the entries in a directory, or makes an empty log.
func openDisk(dir string, log *slog.Logger, w watchdog) (*diskLog, error) {
	path := filepath.Join(dir, walDir)
	if err := durable.MakeDir(path); err != nil {
		return nil, fmt.Errorf("open raft log: %w", err)
	}
	if _, err := segment.NewFiler(path, walfs.New()).List(); errors.Is(err, wal.ErrCorrupt) { // the log itself may be intact
		return nil, fmt.Errorf("open raft log: a .wal file in %s does not have a segment's name: move it out of that directory", path)
	}
	l, err := openWAL(path, log)
	if err != nil {
		return nil, openError("open raft log", err)
	}
	l.watchdog = w
	last, err := l.LastIndex()
	if err == nil {
		l.end, err = openLogEnd(filepath.Join(dir, endFile), last)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open raft log: %w", err), l.Close())
	}
	return l, nil
}

func openWAL(path string, log *slog.Logger) (*diskLog, error) {
	err := checkBolt(filepath.Join(path, metadb.FileName), nil)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	meta := &metadb.BoltMetaDB{}
	l := &diskLog{dir: path, segments: openSegments(path, segment.NewFiler(path, walfs.New()), log), meta: meta}
	lines := quiet.Library{Log: log, Message: "raft-wal", Info: slog.LevelDebug, Warn: slog.LevelInfo, Error: slog.LevelWarn}
	err = l.call(func() (err error) {
		l.WAL, err = wal.Open(path, wal.WithLogger(lines.HCLog()), wal.WithMetaStore(meta), wal.WithSegmentFiler(l.segments))
		return err
	})
	if err != nil {
		l.segments.close()
		if !l.panicked.Load() {
			err = errors.Join(err, meta.Close())
		}
		return nil, err
	}
	return l, nil
}

// storeAgain rewrites and syncs the files that raft-wal will write to next: its list of segments, and the last segment.
func (l *diskLog) storeAgain() error {
	err := durable.Rewrite(filepath.Join(l.dir, metadb.FileName))
	if l.segments.tail != "" {
		err = errors.Join(err, durable.Rewrite(l.segments.tail))
	}
	return err
}

// beginSegment adds an empty segment to raft-wal's list. The log must be opened again after it. raft-wal does this itself
// after the write that fills a segment. If the process ends in between, raft-wal never does, and refuses all further entries.
func (l *diskLog) beginSegment() error {
	last, err1 := l.LastIndex()
	list, err2 := l.meta.Load(l.dir)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	full := &list.Segments[len(list.Segments)-1]
	next := *full
	next.ID, next.BaseIndex, next.MinIndex = list.NextSegmentID, last+1, last+1
	full.SealTime, full.MaxIndex = time.Now(), last // without its index, which a power cut may have torn
	list.Segments, list.NextSegmentID = append(list.Segments, next), next.ID+1
	return l.meta.CommitState(list)
}

// openError says why a file can't be opened: another process uses it, the file system refuses, or else
// it is damaged. So is a log whose list of files is not what the directory holds.
func openError(what string, err error) error {
	var errno syscall.Errno
	wrongList := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("%s: another process is using this directory: stop the node that runs on it, or a `hexrd recover` that is waiting for confirmation. If the node is still starting, try again", what)
	case errors.As(err, &errno) && !wrongList, errors.Is(err, ErrDamaged):
		return fmt.Errorf("%s: %w", what, err)
	}
	return fmt.Errorf("%s: %w: %w", what, ErrDamaged, err)
}

// call calls raft-wal, and remembers whether it has panicked: its locks may be held then.
func (l *diskLog) call(do func() error) error {
	err := quiet.Guard(l.dir, do)
	if errors.Is(err, quiet.ErrDamaged) {
		l.panicked.Store(true)
	}
	return err
}

// GetLog does not return entries that were truncated: raft-wal reads them as long as their segment's
// file is there.
func (l *diskLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.call(func() error {
		first, err := l.FirstIndex()
		if err != nil {
			return err
		}
		if index < first {
			return raft.ErrLogNotFound
		}
		return l.WAL.GetLog(index, entry)
	})
	if err == nil || errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	return openError("read raft log", err)
}

// StoreLog stores one entry durably.
func (l *diskLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries durably, and then records where the log ends.
func (l *diskLog) StoreLogs(entries []*raft.Log) error {
	l.writes.Add(1)
	return l.watch("write", func() error {
		if err := l.call(func() error { return l.WAL.StoreLogs(entries) }); err != nil || len(entries) == 0 {
			return err
		}
		return l.end.write(entries[len(entries)-1].Index)
	})
}

// DeleteRange removes the end of the log, or what no hold keeps of its beginning.
func (l *diskLog) DeleteRange(first, last uint64) error {
	l.deleting.Lock()
	defer l.deleting.Unlock()
	return l.watch("truncate", func() error {
		begin, err1 := l.FirstIndex()
		end, err2 := l.LastIndex()
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if first > end { // the log was emptied after the caller looked at it
			return nil
		}
		if last >= end {
			left := uint64(0)
			if first > begin {
				left = first - 1
			}
			if err := l.end.lower(left); err != nil { // first: it must never say more than is stored
				return err
			}
		} else {
			kept := l.holds.firstKept(last + 1)
			if kept <= first {
				return nil
			}
			last = kept - 1
		}
		return l.call(func() error { return l.WAL.DeleteRange(first, last) })
	})
}

// Close leaves a raft-wal that has panicked as it is.
func (l *diskLog) Close() error {
	var err error
	if !l.panicked.Load() {
		err = l.WAL.Close()
		l.segments.close()
	}
	if l.end == nil {
		return err
	}
	return errors.Join(err, l.end.close())
}
