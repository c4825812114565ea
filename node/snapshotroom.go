package node

import (
	"context"

	"github.com/hexrdev/hexrd/node/raftlog"
)

// newLogBytes is what a follower needs beside a snapshot. raft-wal allocates one segment when the log is emptied and another for the
// next entry, and the old ones are removed only afterwards.
const newLogBytes = 2 * raftlog.SegmentSize

// lacksRoom reports whether a snapshot is known not to fit on a follower's disk, and logs how much is missing. The follower keeps its
// old store until it has all of the new one.
func (s *raftRunner) lacksRoom(id, addr string, size int64) bool {
	ctx, cancel := context.WithTimeout(s.tasks.Context(), askTimeout)
	defer cancel()
	status, err := s.cfg.Peers.Status(ctx, id, addr)
	needed := uint64(size) + newLogBytes
	if err != nil || status.FreeBytes == nil || *status.FreeBytes >= needed {
		return false
	}
	s.cfg.Logger.Warn("a member needs a snapshot that does not fit on its disk; grow that disk or free some space on it",
		"member", id, "missing_bytes", needed-*status.FreeBytes, "snapshot_bytes", size)
	return true
}
