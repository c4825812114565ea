package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/node/raftlog"
	"github.com/hexrdev/hexrd/store"
)

// Survivor is the directory of a stopped node whose cluster has lost its quorum.
type Survivor struct{ n *Node }

const recoveringDir = "recovering" // for a copy of the store; it goes again

// Holdings is what a survivor has.
type Holdings struct {
	LastIndex uint64    // of its log and its store
	LastTime  time.Time // of the newest entry
	Secrets   uint64    // with all that is in the log
	AuditRows uint64
	Level     uint32 // the feature level
	Epoch     *fsmpb.Epoch
	Members   []LastHeard // in the latest configuration, but for this node
	IsMember  bool        // this node belongs to the cluster: it has finished joining, and was not removed

	committed uint64 // audit rows known to be committed; the cluster's later rows may have differed
}

// LastHeard is when a member last appears in the log, as leader or with a mark.
type LastHeard struct {
	*fsmpb.Server
	At time.Time // zero: the log does not go back so far
}

// LogEnd is the last entry that a node has, in its log or in a snapshot.
type LogEnd struct{ Term, Index uint64 }

// Before reports whether another log is more advanced, as raft compares them in an election.
func (e LogEnd) Before(o LogEnd) bool {
	return e.Term < o.Term || e.Term == o.Term && e.Index < o.Index
}

// EndOfLog looks at the directory of a stopped node. It needs no keys.
func EndOfLog(dir string) (LogEnd, error) {
	exists, err := HasState(dir)
	if err != nil {
		return LogEnd{}, err
	}
	if !exists {
		return LogEnd{}, ErrEmpty
	}
	var end LogEnd
	if end.Index, end.Term, err = raftlog.LastEntry(filepath.Join(dir, raftDir)); err != nil {
		return LogEnd{}, err
	}
	ids, err := snapshotIDs(filepath.Join(dir, snapshotsDir))
	for _, id := range ids {
		var inside LogEnd
		if _, err := fmt.Sscanf(id, "%d-%d-", &inside.Index, &inside.Term); err == nil && end.Before(inside) {
			end = inside
		}
	}
	return end, err
}

// OpenSurvivor opens a node's files, and starts nothing. Of the Config it needs ID, Dir, Address,
// AuditKey and Keys.
func OpenSurvivor(c Config) (*Survivor, error) {
	n, err := open(c)
	if err != nil {
		return nil, err
	}
	return &Survivor{n}, nil
}

// Close closes the files.
func (s *Survivor) Close() error { return s.n.Close() }

// Store is the state without what is in the log alone.
func (s *Survivor) Store() *store.Store { return s.n.store }

// MovedAt is the latest move that the log has of this node's disk, or of a copy of it.
func (s *Survivor) MovedAt() int64 { return s.n.MovedAt(s.n.cfg.AuditKey) }

// Holdings reads the log and the store.
func (s *Survivor) Holdings(ctx context.Context) (h Holdings, err error) {
	end, _, err := s.n.endOnDisk()
	if err != nil {
		return Holdings{}, err
	}
	// A store that came with a snapshot may be ahead of it, and of the log.
	h.LastIndex = max(end, s.n.store.State().Index, s.n.store.State().Configuration.GetIndex())
	h.Epoch, h.committed = s.n.Epoch(), s.n.store.State().Size
	heard := map[string]time.Time{}
	err = s.replay(func(e *fsmpb.Entry) {
		h.committed = max(h.committed, e.GetCheck().GetSize()) // the leader had applied them
		at := time.Unix(0, e.GetTime())
		heard[e.GetLeader()] = at
		for _, m := range e.GetMarks() { // each member reports one every few seconds
			heard[m.GetNode()] = at
		}
	}, func(all *store.Store) (err error) {
		if st := all.State(); st.Time > 0 {
			h.AuditRows, h.LastTime = st.Size, time.Unix(0, st.Time)
		}
		h.Level = all.State().Level
		h.IsMember = all.State().HasDisk(s.n.cfg.ID, s.n.cfg.AuditKey)
		h.Secrets, err = all.CountSecrets(ctx)
		return err
	})
	for _, srv := range s.n.Servers() {
		if srv.GetId() != s.n.cfg.ID {
			h.Members = append(h.Members, LastHeard{srv, heard[srv.GetId()]})
		}
	}
	return h, err
}

// replay applies the log to a temporary copy of the store. It calls read with each entry, and then look with the copy. The real store
// must not get entries that may be uncommitted, since the operator has not decided to recover yet.
func (s *Survivor) replay(read func(*fsmpb.Entry), look func(*store.Store) error) (err error) {
	dir := filepath.Join(s.n.cfg.Dir, recoveringDir)
	if err := errors.Join(durable.RemoveAll(dir), durable.MakeDir(dir)); err != nil {
		return fmt.Errorf("copy the store: %w", err)
	}
	defer func() { err = errors.Join(err, durable.RemoveAll(dir)) }()
	if err := s.n.store.Checkpoint(filepath.Join(dir, "checkpoint")); err != nil {
		return fmt.Errorf("copy the store: %w", err)
	}
	all, err := store.Open(store.Config{Dir: filepath.Join(dir, storeDir), Keys: s.n.cfg.Keys})
	if err != nil {
		return fmt.Errorf("copy the store: %w", err)
	}
	defer func() { err = errors.Join(err, all.Close()) }()
	if err := all.Restore(filepath.Join(dir, "checkpoint")); err != nil {
		return fmt.Errorf("copy the store: %w", err)
	}
	first, err1 := s.n.raftLog.FirstIndex()
	last, err2 := s.n.raftLog.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("inspect raft log: %w", err)
	}
	for i := max(first, 1); i <= last; i++ {
		var entry raft.Log
		if err := s.n.raftLog.GetLog(i, &entry); err != nil {
			return err
		}
		switch entry.Type {
		case raft.LogCommand:
			read(fsm.ReadEntry(entry.Data))
			_, err = all.Apply(entry.Index, entry.Term, entry.Data, false) // it skips what it has
		case raft.LogConfiguration:
			err = all.StoreConfiguration(entry.Index, toServers(raft.DecodeConfiguration(entry.Data)))
		}
		if err != nil {
			return fmt.Errorf("apply entry %d of the log: %w", i, err)
		}
	}
	return look(all)
}

// Recover appends the beginning of a new epoch to the log: a configuration in which this node
// votes alone, and the access that records it. The next start commits both, with all that the log
// had before, and nothing comes in between. A crash leaves all of it or nothing. Recover sets op's
// epoch and backup time. op has a member only if Unpack made the node.
func (s *Survivor) Recover(h Holdings, caller string, op *fsmpb.Recover) error {
	end, term, err := s.n.endOnDisk()
	if err != nil {
		return err
	}
	random := make([]byte, 3*16)
	rand.Read(random)
	now := max(s.n.cfg.Now().UnixNano(), h.LastTime.UnixNano())
	op.Epoch = &fsmpb.Epoch{Number: h.Epoch.GetNumber() + 1, Id: random[32:], SharedRows: h.committed}
	op.BackupTime = h.LastTime.UnixNano()
	entry, err := fsm.RecoveryEntry(s.n.cfg.Keys, now, &fsmpb.Access{
		Salt: random[:16], RequestId: random[16:32], Node: s.n.cfg.ID, Caller: caller, Svid: fsmpb.SVIDKind_SVID_KIND_NONE, Seen: now,
		Op: &fsmpb.Access_Recover{Recover: op},
	})
	if err != nil {
		return err
	}
	alone := raft.Configuration{Servers: []raft.Server{{
		ID: raft.ServerID(s.n.cfg.ID), Address: raft.ServerAddress(s.n.cfg.Address), Suffrage: raft.Voter,
	}}}
	if err := s.n.raftLog.SetTerm(term + 1); err != nil { // of the entries: no other node has any of it
		return err
	}
	var entries []*raft.Log
	for i := end + 1; i <= h.LastIndex; i++ { // the store has what was there
		entries = append(entries, &raft.Log{Index: i, Term: term + 1, Type: raft.LogNoop})
	}
	return s.n.raftLog.StoreLogs(append(entries,
		&raft.Log{Index: h.LastIndex + 1, Term: term + 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(alone)},
		&raft.Log{Index: h.LastIndex + 2, Term: term + 1, Type: raft.LogCommand, Data: entry},
	))
}
