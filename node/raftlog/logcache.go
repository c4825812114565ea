package raftlog

import "github.com/hashicorp/raft"

// cachedEntries is more than raft sends to a follower at a time.
const cachedEntries = 128

// logCache is raft's cache of the newest entries, but stores copies of them. On a leader each entry is embedded in its future. Caching
// the original would keep the future's results alive, with the values of all its gets.
type logCache struct{ *raft.LogCache }

func newLogCache(store raft.LogStore) logCache {
	cache, _ := raft.NewLogCache(cachedEntries, store) // fails only without a size
	return logCache{cache}
}

func (c logCache) StoreLog(l *raft.Log) error { return c.StoreLogs([]*raft.Log{l}) }

func (c logCache) StoreLogs(logs []*raft.Log) error {
	copies := make([]*raft.Log, len(logs))
	for i, l := range logs {
		entry := *l
		copies[i] = &entry
	}
	return c.LogCache.StoreLogs(copies)
}
