package raftfix

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// A follower is held up if it has stored an entry, and then waits for the leader's disk: for at least minHoldup, and holdupRatio
	// times as long as it took itself. So nobody is held up if all disks are slow.
	minHoldup   = 50 * time.Millisecond
	holdupRatio = 10
	// It keeps waiting if its holdups of the last holdupWindow add up to holdupLimit.
	holdupWindow = 30 * time.Second
	holdupLimit  = 3 * time.Second
	// maxHoldup is the most that one holdup counts, so that a single pause of the leader's process is not enough.
	maxHoldup = 2 * time.Second
)

// holdups remembers when followers waited for this leader's disk. It is safe for concurrent use.
type holdups struct {
	mu     sync.Mutex
	recent []holdup // at most holdupWindow/minHoldup for each follower
}

type holdup struct {
	follower raft.ServerID
	term     uint64
	ended    time.Time
	length   time.Duration
}

func (h holdup) isOld() bool { return time.Since(h.ended) > holdupWindow }

// record takes how long a follower took to store entries, and how long it then waited.
func (h *holdups) record(follower raft.ServerID, term uint64, took, waited time.Duration) {
	if waited < max(minHoldup, holdupRatio*took) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recent = append(slices.DeleteFunc(h.recent, holdup.isOld), holdup{follower, term, time.Now(), min(waited, maxHoldup)})
}

func (h *holdups) keepsWaiting(follower raft.ServerID, term uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	var total time.Duration
	for _, one := range h.recent {
		if one.follower == follower && one.term == term && !one.isOld() {
			total += one.length
		}
	}
	return total >= holdupLimit
}

// KeepsWaiting reports whether a follower keeps waiting for this leader's disk, much longer than for its own.
func (i *Instance) KeepsWaiting(follower string) bool {
	return i.holdups.keepsWaiting(raft.ServerID(follower), i.CurrentTerm())
}
