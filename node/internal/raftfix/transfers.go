package raftfix

import (
	"math"
	"sync"

	"github.com/hashicorp/raft"
)

// transfers knows which entries the followers need that this leader sends a snapshot to. A transfer lasts until its follower has also
// fetched the entries after the snapshot. Raft would compact those meanwhile, and send snapshot after snapshot.
type transfers struct {
	mu sync.Mutex
	to map[raft.ServerID]*transfer
}

type transfer struct {
	term    uint64
	index   uint64 // the follower continues after this entry
	stalled bool   // the last call failed
}

func newTransfers() *transfers { return &transfers{to: map[raft.ServerID]*transfer{}} }

func (t *transfers) begin(id raft.ServerID, snapshot *raft.InstallSnapshotRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.to[id] = &transfer{term: snapshot.Term, index: snapshot.LastLogIndex}
}

// stall records that a call failed. The transfer needs no entries until the follower accepts some again.
func (t *transfers) stall(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if tr := t.to[id]; tr != nil {
		tr.stalled = true
	}
}

// advance records that a follower accepted entries.
func (t *transfers) advance(id raft.ServerID, accepted *raft.AppendEntriesRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	index := accepted.PrevLogEntry + uint64(len(accepted.Entries))
	if index >= accepted.LeaderCommitIndex {
		delete(t.to, id)
	} else if tr := t.to[id]; tr != nil {
		tr.index, tr.stalled = index, false
	}
}

// firstInTransfer returns the first entry that a transfer in progress needs, or math.MaxUint64.
func (t transport) firstInTransfer() uint64 {
	t.transfers.mu.Lock()
	defer t.transfers.mu.Unlock()
	first := uint64(math.MaxUint64)
	for id, tr := range t.transfers.to {
		if !tr.stalled && t.addressOf(id, tr.term) != "" {
			first = min(first, tr.index)
		}
	}
	return first
}
