package node

import (
	"context"

	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node/raftlog"
)

// newLogBytes is what a follower needs beside a snapshot. raft-wal allocates one segment when the log is emptied and another for the
// next entry, and the old ones are removed only afterwards. The alert HexrdNoRoomForSnapshot has this number too.
const newLogBytes = 2 * raftlog.SegmentSize

// MissingBytes returns how much space a node is known to lack for a snapshot. It keeps its old store until it has all of the new one.
func MissingBytes(r *vitals.Report, size uint64) uint64 {
	if r == nil || r.DiskFreeBytes == nil {
		return 0
	}
	needed := size + newLogBytes
	return needed - min(needed, r.GetDiskFreeBytes())
}

func (s *raftRunner) missingBytes(ctx context.Context, id, addr string, size uint64) uint64 {
	ctx, cancel := context.WithTimeout(ctx, vitals.AskTimeout)
	defer cancel()
	report, _ := s.cfg.Peers.Status(ctx, id, addr) // nil after an error
	return MissingBytes(report, size)
}

// lacksRoom reports whether a snapshot is known not to fit on a follower's disk, and logs how much is missing.
func (s *raftRunner) lacksRoom(id, addr string, size int64) bool {
	missing := s.missingBytes(s.tasks.Context(), id, addr, uint64(size))
	if missing > 0 {
		s.cfg.Logger.Warn("a member needs a snapshot that does not fit on its disk; grow that disk or free some space on it",
			"member", id, "missing_bytes", missing, "snapshot_bytes", size)
	}
	return missing > 0
}
