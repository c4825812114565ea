package node

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/internal/tasks"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
	"github.com/hexrdev/hexrd/node/raftlog"
)

// raftRunner starts raft over a node's files, and starts it again after some snapshots.
type raftRunner struct {
	cfg           Config
	tasks         *tasks.Group
	members       *members
	raftLog       *raftlog.Log
	snapshots     *snapshots
	machine       *machine
	streams       *raftfix.Streams
	leaderContext *leaderContext
	keeper        logKeeper
	halt          func(error)
	restart       chan *raft.SnapshotMeta // a snapshot has replaced the store, and raft must start again
}

func (s *raftRunner) config() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(s.cfg.ID)
	c.HeartbeatTimeout, c.ElectionTimeout = s.cfg.Timers.Heartbeat, s.cfg.Timers.Election
	c.LeaderLeaseTimeout = s.cfg.Timers.Lease
	c.CommitTimeout = 25 * time.Millisecond // how late a follower of an idle leader learns of a commit
	c.SnapshotThreshold, c.SnapshotInterval = s.cfg.Limits.SnapshotEntries, s.cfg.Limits.SnapshotInterval
	c.TrailingLogs = s.cfg.Limits.TrailingEntries
	c.NoSnapshotRestoreOnStart = true // the store is durable itself: see startup.go
	c.NoLegacyTelemetry = true
	c.ShutdownOnRemove = false // a new disk finds the removal of its old one in the log; machine tells them apart
	return c
}

// newRaft returns why the node has failed where raft panics for that: it does so when it can't
// store its term.
func (s *raftRunner) newRaft() (i *raftfix.Instance, err error) {
	last, err := s.raftLog.LastIndex()
	if err != nil {
		return nil, err
	}
	c := s.config()
	if last < s.cfg.JoinedAfter { // until allowElections
		c.HeartbeatTimeout, c.ElectionTimeout = noElection, noElection
	}
	defer func() {
		if v := recover(); v != nil {
			if err = s.tasks.Err(); err == nil {
				panic(v)
			}
		}
	}()
	return raftfix.Start(raftfix.Config{
		Raft: *c, FSM: s.machine, Log: s.raftLog, Snapshots: s.snapshots, Streams: s.streams, Logger: s.cfg.Logger,
		FirstKept: s.keeper.firstKept, LacksRoom: s.lacksRoom, Fail: s.tasks.Fail, Halt: s.halt,
	})
}

// start starts raft.
func (s *raftRunner) start() error {
	fault.Point("start.checked")
	i, err := s.newRaft()
	if err != nil {
		return fmt.Errorf("open raft: %w", err)
	}
	fault.Point("start.raft")
	s.members.raft.Store(i)
	s.members.leaderChanged.Fire() // raft may have found its leader before anybody observed it
	s.tasks.Go(func(ctx context.Context) { s.followLeader(ctx, i) })
	s.tasks.Go(func(ctx context.Context) {
		s.allowElections(ctx, i)
		s.timeElections(ctx, i)
	})
	if s.tasks.Ended() { // Close or Fail may not have seen this instance
		return s.shutdown(context.Background(), i)
	}
	return nil
}

// followLeader wakes calls that wait for a leader, and ends proposals to the one before.
func (s *raftRunner) followLeader(ctx context.Context, i *raftfix.Instance) {
	for last := ""; ; {
		select {
		case <-i.LeaderChanges():
			id, _ := s.members.Leader()
			switch id {
			case last:
			case "":
				s.cfg.Logger.Info("no leader; waiting for an election")
			default:
				s.cfg.Logger.Info("leader elected", "leader", id, "term", i.CurrentTerm())
			}
			last = id
			s.leaderContext.setLeader(ctx, id)
			s.members.leaderChanged.Fire()
		case <-ctx.Done():
			return
		}
		if s.members.raft.Load() != i {
			return
		}
	}
}

// restored is called on raft's FSM goroutine once the store has all of a snapshot. Where raft's log reaches
// the snapshot or goes beyond it, raft would fail: it keeps a conflicting entry, or panics because its last
// index stays while the log is emptied (hashicorp/raft#697). So raft is shut down here, before it goes on, and
// started again over a log that continues the snapshot. The shutdown alone is not enough: without an error,
// raft may still empty the log, with entries that this node has acknowledged.
func (s *raftRunner) restored(meta *raft.SnapshotMeta) error {
	r := s.members.raft.Load()
	if r == nil {
		return nil
	}
	last, err := s.raftLog.LastIndex()
	if err != nil {
		s.tasks.Fail(fmt.Errorf("read raft log: %w", err))
		return err
	}
	if last < meta.Index {
		return nil
	}
	r.Shutdown()
	select {
	case s.restart <- meta:
	default: // one is waiting already
	}
	return raft.ErrRaftShutdown
}

// run starts raft again when restored asks for it.
func (s *raftRunner) run(ctx context.Context) {
	for {
		select {
		case meta := <-s.restart:
			if err := s.startAgain(ctx, meta); err != nil && ctx.Err() == nil {
				s.tasks.Fail(fmt.Errorf("restart raft after a snapshot: %w", err))
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

func (s *raftRunner) startAgain(ctx context.Context, meta *raft.SnapshotMeta) error {
	if err := s.shutdown(ctx, s.members.raft.Load()); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	fault.Point("reopen.closed")
	if err := fitLog(s.raftLog, meta.Index, meta.Term); err != nil {
		return err
	}
	fault.Point("reopen.fitted")
	s.cfg.Logger.Info("restarting raft after a snapshot replaced its log")
	return s.start()
}

func (s *raftRunner) takeSnapshot(ctx context.Context) error {
	return raftfix.Wait(ctx, s.members.raft.Load().Snapshot())
}

// shutdown waits for raft to end, for at most Timers.Hang: its disk may hang.
func (s *raftRunner) shutdown(ctx context.Context, i *raftfix.Instance) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timers.Hang)
	defer cancel()
	if err := raftfix.Wait(ctx, i.Shutdown()); err != nil {
		return fmt.Errorf("raft did not stop: %w", err)
	}
	return nil
}
