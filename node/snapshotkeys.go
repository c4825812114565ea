package node

import (
	"fmt"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store"
)

// LogKeys counts the entries of the raft log by the storage key that sealed them.
func (n *Node) LogKeys() (map[uint32]uint64, error) { return n.raftLog.KeyUse() }

// ResealVote seals raft's term and vote with the active storage key.
func (n *Node) ResealVote() error { return n.raftLog.ResealVote() }

// SnapshotKey says which storage keys sealed a snapshot.
type SnapshotKey struct {
	Clean uint32 // of its rows, as store.ResealState has it
	Meta  uint32 // of its raft.SnapshotMeta
}

// SnapshotKeys returns the storage keys of all snapshots of this node.
func (n *Node) SnapshotKeys() ([]SnapshotKey, error) {
	return n.snapshots.sealedBy()
}

// sealedBy reads each snapshot once: they never change.
func (s *snapshots) sealedBy() ([]SnapshotKey, error) {
	metas, err := s.List()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	before := s.keysOf
	s.mu.Unlock()
	now := map[string]SnapshotKey{}
	var out []SnapshotKey
	for _, m := range metas {
		k, ok := before[m.ID]
		if !ok {
			if k, err = s.readKeys(m.ID); err != nil {
				return nil, fmt.Errorf("snapshot %s: %w", m.ID, err)
			}
		}
		now[m.ID] = k
		out = append(out, k)
	}
	s.mu.Lock()
	s.keysOf = now
	s.mu.Unlock()
	return out, nil
}

func (s *snapshots) readKeys(id string) (SnapshotKey, error) {
	content, err := store.Inspect(s.content(id), s.keys)
	if err != nil {
		return SnapshotKey{}, err
	}
	meta, err := bounded.ReadFile(filepath.Join(s.dir, id, metaFile), bounded.StateFile)
	if err != nil {
		return SnapshotKey{}, err
	}
	key, _ := seal.RowKeyID(meta)
	return SnapshotKey{content.Clean, key}, nil
}
