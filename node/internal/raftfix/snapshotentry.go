package raftfix

import (
	"errors"
	"math"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/node/raftlog"
)

// placeholder is the type of an entry of which only index and term are known. The transport never sends one.
const placeholder raft.LogType = math.MaxUint8

// logAfterSnapshot is the log as raft reads it. A follower accepts entries only if it finds the entry before them, and raft
// looks for that in the log alone. After a snapshot was installed, the log begins behind it. If the leader sent the
// first entries twice, the follower would refuse them, and get the same snapshot again and again.
type logAfterSnapshot struct {
	*raftlog.Log
	snapshots raft.SnapshotStore
}

// GetLog returns a placeholder for the entry just before the log, if a snapshot ends with that entry.
func (l logAfterSnapshot) GetLog(index uint64, entry *raft.Log) error {
	if err := l.Log.GetLog(index, entry); !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	if first, err := l.FirstIndex(); err != nil || first != index+1 {
		return raft.ErrLogNotFound
	}
	metas, _ := l.snapshots.List() // without a list, the entry is not found
	for _, m := range metas {
		if m.Index == index {
			*entry = raft.Log{Index: index, Term: m.Term, Type: placeholder}
			return nil
		}
	}
	return raft.ErrLogNotFound
}
