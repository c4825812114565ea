package node

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/node/raftlog"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store"
)

// startup makes a node's store and log consistent with its newest snapshot before raft starts, because raft assumes that they are.
type startup struct {
	keys      *seal.Keyring
	log       *slog.Logger
	raftLog   *raftlog.Log
	snapshots *snapshots
	machine   *machine

	servers []*fsmpb.Server // found: the latest configuration
	marks   *marks          // found: those in the log, which the store may not have applied
	epoch   *fsmpb.Epoch    // found: the one that began in the log last; nil: none did
	moves   []loggedMove    // found
}

// run restores the store where it is behind the newest snapshot: a node that is killed between a durable
// snapshot and its restore starts like that, and raft would go on as if the snapshot were in the store. It
// returns ErrGap where entries are missing between that snapshot and the log, since raft would panic at them.
func (s *startup) run() error {
	metas, err := s.snapshots.List()
	if err != nil {
		return err
	}
	first, err := s.raftLog.FirstIndex()
	if err != nil {
		return fmt.Errorf("read raft log: %w", err)
	}
	var covered uint64
	if len(metas) > 0 {
		if err := s.restoreNewest(metas[0]); err != nil {
			return err
		}
		covered = metas[0].Index
	}
	if first > covered+1 {
		return fmt.Errorf("%w: snapshots reach %d, the log begins at %d", ErrGap, covered, first)
	}
	if len(metas) == 0 {
		return s.readLog(0)
	}
	s.servers = toServers(metas[0].Configuration)
	if err := s.readLog(metas[0].Index); err != nil { // raft no longer reads those before
		return err
	}
	return fitLog(s.raftLog, metas[0].Index, metas[0].Term)
}

// restoreNewest restores the store from the snapshot, unless the store has all of it.
func (s *startup) restoreNewest(newest *raft.SnapshotMeta) error {
	var content store.CheckpointMeta
	err := quiet.Guard("the newest snapshot", func() (err error) {
		content, err = store.Inspect(s.snapshots.content(newest.ID), s.keys)
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: the newest one: %w", ErrSnapshot, err)
	}
	if applied := s.machine.store.State().Index; applied < content.Index {
		s.log.Info("the store is behind the newest snapshot; restoring from the snapshot", "applied", applied, "snapshot", content.Index)
		return s.machine.restore(newest)
	}
	return nil
}

// readLog reads every entry of the log after an index. Raft panics at an entry that it can't read, so damage
// must be found before. It also finds the latest configuration, as raft will, and the marks and moves of nodes.
func (s *startup) readLog(after uint64) error {
	first, err1 := s.raftLog.FirstIndex()
	last, err2 := s.raftLog.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("read raft log: %w", err)
	}
	for i := max(first, after+1); i <= last; i++ {
		var entry raft.Log
		if err := s.raftLog.GetLog(i, &entry); err != nil {
			return fmt.Errorf("%w: entry %d of the raft log can't be read: %w", raftlog.ErrDamaged, i, err)
		}
		switch entry.Type {
		case raft.LogConfiguration:
			s.servers = toServers(raft.DecodeConfiguration(entry.Data))
		case raft.LogCommand:
			e := fsm.ReadEntry(entry.Data)
			for _, m := range e.GetMarks() {
				s.marks.add(m)
			}
			for _, a := range e.GetAccesses() {
				if began := a.GetRecover().GetEpoch(); began != nil {
					s.epoch = began
				}
				if move := a.GetMemberAnnounce(); move.GetMovedAt() > 0 {
					s.moves = append(s.moves, loggedMove{i, move})
				}
			}
		}
	}
	return nil
}

// fitLog deletes the log if it does not continue the snapshot. A log that ends before the snapshot can't be appended to; raft deletes
// it when it installs the snapshot, unless a crash comes first. A log with another term at the snapshot's index has a different
// history. If the term matches, the log stays, because other nodes may count on its later entries.
func fitLog(logs raft.LogStore, index, term uint64) error {
	first, err1 := logs.FirstIndex()
	last, err2 := logs.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("read raft log: %w", err)
	}
	if last == 0 || first > index {
		return nil
	}
	if last >= index {
		var entry raft.Log
		if err := logs.GetLog(index, &entry); err != nil {
			return fmt.Errorf("read raft log: %w", err)
		}
		if entry.Term == term {
			return nil
		}
	}
	if err := logs.DeleteRange(first, last); err != nil {
		return fmt.Errorf("remove a log that does not continue the snapshot: %w", err)
	}
	return nil
}
