package node

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

// A node with a new disk replays the log from the start, or from a snapshot. Old configurations may list the node as a voter, even as
// the only one. If it were elected under one of them, it would truncate the others' logs to its own. So it stands for no election
// until its log reaches the entry at which it joined. From there on it can't win as the old voter, because the others removed the old
// disk from the configuration before they sent it any entry.

const (
	// noElection is raft's timeout meanwhile. Raft has no other way to keep a voter from standing.
	noElection      = 100 * 365 * 24 * time.Hour
	newDiskInterval = 50 * time.Millisecond
)

// allowElections gives raft its usual timeouts once its log reaches the entry at which this disk joined.
func (s *raftRunner) allowElections(ctx context.Context, i *raftfix.Instance) {
	for i.LastIndex() < s.cfg.JoinedAfter {
		if !sleep.For(ctx, newDiskInterval) || s.members.raft.Load() != i {
			return
		}
	}
	c := i.ReloadableConfig()
	c.HeartbeatTimeout, c.ElectionTimeout = s.cfg.Timers.Heartbeat, s.cfg.Timers.Election
	if err := i.ReloadConfig(c); err != nil {
		s.tasks.Fail(fmt.Errorf("set raft's timeouts: %w", err))
	}
}
