package membership

import (
	"context"
	"errors"
	"time"

	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// removalInterval is how long the leader leaves it to the node that logged a removal to update raft's configuration.
const removalInterval = 2 * time.Second

// FinishRemovals takes the members out of raft that the log has removed, while this node leads and until ctx ends.
// A command may end after the log's entry and before it tells raft.
// Raft would then go on sending the node snapshots, which hold the newest keys.
func (s Service) FinishRemovals(ctx context.Context) {
	for {
		before := s.Store.State()
		if !sleep.For(ctx, removalInterval) {
			return
		}
		for _, srv := range s.Replica.Servers() {
			// A node that was removed before the pause may have joined again during it.
			if !before.Member(srv.GetId()).GetRemoved() || s.Store.State().IsMember(srv.GetId()) || !s.Replica.Leads() {
				continue
			}
			if err := s.finishRemoval(ctx, srv.GetId()); err != nil && !errors.Is(err, refusal.NoLeader) { // the next leader goes on
				s.Logger.Warn("a removed node is still in the raft configuration; will retry", "node", srv.GetId(), "error", err)
			}
		}
	}
}

func (s Service) finishRemoval(ctx context.Context, id string) error {
	if _, err := s.CheckRemoval(ctx, id); err != nil {
		return err
	}
	return s.removeServer(ctx, id)
}
