package node

import (
	"context"

	"github.com/hexrdev/hexrd/internal/refusal"
)

// AddNonvoter adds a node that gets the log and does not vote. A member with that ID and address is left as it is, and one at another
// address is refused.
//
// The node starts from a new snapshot. Replaying an entry costs about half of what the leader paid for it, so under load a node that
// starts from an old state gains on the leader only slowly.
func (n *Node) AddNonvoter(ctx context.Context, id, addr string) error {
	if n.Leads() && n.find(id) == nil {
		if err := n.snapshotForNewMember(ctx, id, addr); err != nil {
			n.cfg.Logger.Warn("could not take a snapshot for a new member; it will take longer to catch up", "member", id, "error", err)
		}
		if n.store.State().Member(id).GetRemoved() { // a snapshot may take seconds
			return refusal.Denied.With("the node was removed while it joined")
		}
	}
	return n.addNonvoter(ctx, id, addr)
}

// snapshotForNewMember takes a snapshot, and drops the first entry. As long as raft has that, it sends an empty node the whole log.
func (n *Node) snapshotForNewMember(ctx context.Context, id, addr string) error {
	if err := n.runner.takeSnapshot(ctx); err != nil {
		return err
	}
	if first, err := n.raftLog.FirstIndex(); err != nil || first != 1 {
		return err
	}
	if n.runner.missingBytes(ctx, id, addr, n.store.Size()) > 0 {
		return nil // replaying the log takes less space
	}
	return n.raftLog.DeleteRange(1, 1)
}
