package raftfix

import (
	"time"

	"github.com/hashicorp/raft"
)

const (
	dialPause    = 10 * time.Millisecond // at first, then twice as long each time
	maxDialPause = 250 * time.Millisecond
)

// awaitFollower waits until a follower can be dialled. It returns false once this node no longer replicates to
// it. Without that raft would wait: twice as long with each call that fails, up to 10 s, and no shorter when
// heartbeats succeed again. A follower that was away for half a minute got no entries for as long, and was no
// part of a majority.
func (t transport) awaitFollower(id raft.ServerID, target raft.ServerAddress, term uint64) bool {
	for pause := dialPause; t.addressOf(id, term) == target; pause = min(2*pause, maxDialPause) {
		if conn, err := t.stream.Dial(dialTarget(id, target), RPCTimeout); err == nil {
			_ = conn.Close()
			return true
		}
		time.Sleep(pause)
	}
	return false
}

// isHeartbeat recognises heartbeats. They must fail at once: that is how raft learns that a follower is away.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return len(a.Entries) == 0 && a.PrevLogEntry == 0
}

// followerAddress implements transport.addressOf.
func followerAddress(r *raft.Raft, id raft.ServerID, term uint64) raft.ServerAddress {
	if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term {
		return ""
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.ID == id {
			return s.Address
		}
	}
	return ""
}
