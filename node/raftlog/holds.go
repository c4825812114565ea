package raftlog

import (
	"slices"
	"sync"
)

// holds are the indexes from which on the log must keep its entries for now.
type holds struct {
	mu      sync.Mutex
	indexes []uint64
}

// Hold keeps the entries from index on when raft compacts the log, until release is called once. The next compaction after that
// removes them. Raft can still cut off the log's end, or empty it.
func (l *Log) Hold(index uint64) (release func()) {
	h := &l.disk.holds
	h.mu.Lock()
	defer h.mu.Unlock()
	h.indexes = append(h.indexes, index)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		i := slices.Index(h.indexes, index)
		h.indexes = slices.Delete(h.indexes, i, i+1)
	}
}

// firstKept returns the first entry that stays if raft wants to keep those from index on.
func (h *holds) firstKept(index uint64) uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, held := range h.indexes {
		index = min(index, held)
	}
	return index
}
