package raftfix

import (
	"errors"
	"strconv"
)

// keptLog is the log as raft compacts it. Raft itself keeps a fixed number of entries, whatever its followers lack.
type keptLog struct {
	logAfterSnapshot
	firstKept func() uint64
}

// DeleteRange compacts the log only up to firstKept. Raft can still cut off the log's end, or empty it.
func (l keptLog) DeleteRange(first, last uint64) error {
	release := l.Hold(l.firstKept())
	defer release()
	return l.Log.DeleteRange(first, last)
}

// Compact deletes the entries up to raft's snapshot, less the trailing and the kept ones. Raft compacts only after a new snapshot,
// and can't take one until it has applied an entry since its start.
func (i *Instance) Compact() error {
	// The snapshot store may list a newer one, which is not durable or not installed yet.
	snapshot, err1 := strconv.ParseUint(i.Stats()["last_snapshot_index"], 10, 64)
	first, err2 := i.log.FirstIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	last := snapshot - min(snapshot, i.ReloadableConfig().TrailingLogs)
	if first == 0 || last < first {
		return nil
	}
	return i.log.DeleteRange(first, last)
}
