package membership

import (
	"context"
	"fmt"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Leave removes this node from the cluster for good, unless the cluster would stop without it.
// It logs the departure in the node's own name, and then has raft forget the node. Where that fails,
// the next call goes on from there.
func (c Changes) Leave(ctx context.Context) error {
	if err := c.leave(ctx); err != nil {
		return fmt.Errorf("leave: %w", err)
	}
	return nil
}

func (c Changes) leave(ctx context.Context) error {
	removed, err := c.CheckRemoval(ctx, c.NodeID)
	if err != nil {
		return err
	}
	if !c.Store.State().Member(c.NodeID).GetRemoved() {
		err := c.Record(ctx, c.NodeID, &fsmpb.Access{Op: &fsmpb.Access_MemberLeave{MemberLeave: &fsmpb.MemberLeave{Removed: removed}}})
		if err != nil && ctx.Err() != nil { // Record waits for this node's store
			return fmt.Errorf("this node may be behind the leader: run `hexrd members remove %s` as an operator instead: %w", c.NodeID, err)
		}
		if err != nil {
			return err
		}
	}
	if err := c.RemoveMember(ctx, c.NodeID); err != nil {
		return fmt.Errorf("the departure is recorded, but this node may still be in the raft configuration: if it keeps running, try again. The raft request failed: %w", err)
	}
	return nil
}
