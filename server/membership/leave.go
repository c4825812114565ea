package membership

import (
	"context"
	"fmt"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Leave removes this node from the cluster for good, unless the cluster would stop without it.
// It logs the departure in the node's own name, and then has raft forget the node. Where that fails,
// the next call goes on from there.
func (s Self) Leave(ctx context.Context) error {
	if err := s.leave(ctx); err != nil {
		return fmt.Errorf("leave: %w", err)
	}
	return nil
}

func (s Self) leave(ctx context.Context) error {
	changes := Changes(s)
	removed, err := changes.CheckRemoval(ctx, s.NodeID)
	if err != nil {
		return err
	}
	if !s.Store.State().Member(s.NodeID).GetRemoved() {
		err := s.Record(ctx, s.NodeID, &fsmpb.Access{Op: &fsmpb.Access_MemberLeave{MemberLeave: &fsmpb.MemberLeave{Removed: removed}}})
		if err != nil {
			return err
		}
	}
	if err := changes.RemoveMember(ctx, s.NodeID); err != nil {
		return fmt.Errorf("the departure is recorded, but raft may still have this node: if it runs on, try again: %w", err)
	}
	return nil
}
