package raftfix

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
