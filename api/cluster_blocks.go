package api

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Block shuts out an identity, an agent or a tenant, within seconds.
func (c *clusterService) Block(ctx context.Context, req *hexrv1.BlockRequest) (*hexrv1.BlockResponse, error) {
	caller := callOf(ctx).caller
	if err := c.replica.state().CheckSubject(req.GetSubject()); err != nil {
		return nil, invalid("subject: " + err.Error())
	}
	if req.GetSubject() == caller.ID || req.GetSubject() == caller.TakenFor() {
		return nil, invalid("subject: you cannot block yourself; ask another operator")
	}
	_, _, err := c.replica.decide(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: req.GetSubject()}},
	})
	return &hexrv1.BlockResponse{}, err
}

// Unblock takes a block back. Its subject is written as it was for Block.
func (c *clusterService) Unblock(ctx context.Context, req *hexrv1.UnblockRequest) (*hexrv1.UnblockResponse, error) {
	_, err := c.replica.decideForAll(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_Unblock{Unblock: &fsmpb.Unblock{Subject: req.GetSubject()}},
	})
	return &hexrv1.UnblockResponse{}, err
}

// ListBlocks returns who is blocked.
func (c *clusterService) ListBlocks(ctx context.Context, _ *hexrv1.ListBlocksRequest) (*hexrv1.ListBlocksResponse, error) {
	r, _, err := c.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_BlockList{BlockList: &fsmpb.BlockList{}}})
	if err != nil {
		return nil, err
	}
	return &hexrv1.ListBlocksResponse{Subjects: r.GetBlockSet().GetSubjects()}, nil
}
