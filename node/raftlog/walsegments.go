package raftlog

import (
	"log/slog"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/hexrdev/hexrd/internal/durable"
)

// maxOldSegments is how many segments may wait to be removed. Further ones are removed at once.
const maxOldSegments = 1024

// walSegments opens and removes the segments of a raft-wal.
//
// raft-wal removes the segments that a snapshot replaced while new entries wait for its lock, 20 ms for each
// segment. Delete leaves that to a goroutine. What a crash leaves of them, raft-wal removes at the
// next start.
type walSegments struct {
	types.SegmentFiler
	dir  string
	log  *slog.Logger
	tail string // the file that raft-wal went on writing to when it was opened; "": a new one
	full bool   // that file takes no more entries: see diskLog.beginSegment

	mu      sync.Mutex
	old     chan string // files to remove
	closed  bool
	removed sync.WaitGroup
}

func openSegments(dir string, filer types.SegmentFiler, log *slog.Logger) *walSegments {
	s := &walSegments{SegmentFiler: filer, dir: dir, log: log, old: make(chan string, maxOldSegments)}
	s.removed.Go(func() {
		for name := range s.old {
			s.remove(name)
		}
	})
	return s
}

// RecoverTail opens the segment that raft-wal goes on writing to.
func (s *walSegments) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := s.SegmentFiler.RecoverTail(info)
	if err == nil {
		s.tail = s.path(info)
		s.full, _, err = w.Sealed()
	}
	return w, err
}

func (s *walSegments) path(info types.SegmentInfo) string {
	return filepath.Join(s.dir, segment.FileName(info))
}

// Open opens a sealed segment. One that diskLog.beginSegment has sealed has no index, so Open reads it from its beginning.
func (s *walSegments) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	if info.IndexStart == 0 {
		return s.SegmentFiler.RecoverTail(info)
	}
	return s.SegmentFiler.Open(info)
}

// Delete has a segment removed soon. After close it does nothing.
func (s *walSegments) Delete(baseIndex, id uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	name := s.path(types.SegmentInfo{BaseIndex: baseIndex, ID: id})
	select {
	case s.old <- name:
	default:
		s.remove(name)
	}
	return nil
}

func (s *walSegments) remove(name string) {
	if err := durable.Remove(name); err != nil {
		s.log.Warn("could not remove an old raft log segment; will retry at the next start")
	}
}

// close waits until all old segments are removed.
func (s *walSegments) close() {
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.old)
	}
	s.mu.Unlock()
	s.removed.Wait()
}
