package raftfix

import (
	"io"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// maxSilence is how long a transfer may stand still. Raft would wait hours for a follower that hangs in a large snapshot.
const maxSilence = 10 * time.Minute

// transfers knows which entries the followers need that this leader sends a snapshot to. A transfer lasts until its follower has also
// fetched the entries after the snapshot. Raft would compact those meanwhile, and send snapshot after snapshot.
type transfers struct {
	mu sync.Mutex
	to map[raft.ServerID]*transfer
}

type transfer struct {
	term  uint64
	index uint64    // the follower continues after this entry
	moved time.Time // when it last made progress; zero if the last call failed
}

func newTransfers() *transfers { return &transfers{to: map[raft.ServerID]*transfer{}} }

// sending records that a snapshot's transfer begins or continues.
func (t *transfers) sending(id raft.ServerID, snapshot *raft.InstallSnapshotRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.to[id] = &transfer{term: snapshot.Term, index: snapshot.LastLogIndex, moved: time.Now()}
}

// progressReader reports each read of a snapshot. The transport reads on only after the follower has taken the earlier bytes.
type progressReader struct {
	io.Reader
	report func()
}

func (r progressReader) Read(p []byte) (int, error) {
	r.report()
	return r.Reader.Read(p)
}

// stall records that a call failed. The transfer needs no entries until the follower accepts some again.
func (t *transfers) stall(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if tr := t.to[id]; tr != nil {
		tr.moved = time.Time{}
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
		tr.index, tr.moved = index, time.Now()
	}
}

// firstInTransfer returns the first entry that a transfer in progress needs, or math.MaxUint64.
func (t transport) firstInTransfer() uint64 {
	t.transfers.mu.Lock()
	defer t.transfers.mu.Unlock()
	first := uint64(math.MaxUint64)
	for id, tr := range t.transfers.to {
		if time.Since(tr.moved) < maxSilence && t.addressOf(id, tr.term) != "" {
			first = min(first, tr.index)
		}
	}
	return first
}
