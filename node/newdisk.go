package node

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// A new disk gets the log from its beginning, or from a snapshot. Old configurations may list its node as a voter, even as the
// only one. If raft elected it there, it would cut the others' logs back to its own. So it stands for no election until its log
// reaches the entry at which it joined. It can't win one from there on: the others took the old disk out before they sent it any.

const (
	// noElection is raft's timeout meanwhile. Raft has no other way to keep a voter from standing.
	noElection      = 100 * 365 * 24 * time.Hour
	newDiskInterval = 50 * time.Millisecond
)

// allowElections gives raft its usual timeouts once its log reaches the entry at which this disk joined.
func (s *raftRunner) allowElections(ctx context.Context, i *instance) {
	for i.LastIndex() < s.cfg.JoinedAfter {
		if !sleep.For(ctx, newDiskInterval) || s.members.raft.Load() != i {
			return
		}
	}
	c := i.ReloadableConfig()
	c.HeartbeatTimeout, c.ElectionTimeout = s.cfg.Timers.Heartbeat, s.cfg.Timers.Election
	if err := i.ReloadConfig(c); err != nil {
		s.tasks.fail(fmt.Errorf("set raft's timeouts: %w", err))
	}
}
