package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Block shuts out an identity, an agent or a tenant, or only its earlier credentials, within seconds.
func (c *clusterService) Block(ctx context.Context, req *hexrv1.BlockRequest) (*hexrv1.BlockResponse, error) {
	caller := callOf(ctx).caller
	if err := c.replica.state().CheckSubject(req.GetSubject()); err != nil {
		return nil, invalid("subject: " + err.Error())
	}
	op := &fsmpb.Block{Subject: req.GetSubject(), IssuedBefore: req.GetIssuedBefore().AsTime().UnixMilli()}
	switch before := req.GetIssuedBefore(); {
	case before != nil && (!before.IsValid() || op.GetIssuedBefore() <= 0):
		return nil, invalid("issued_before: use a time between 1970 and now")
	case before == nil && (req.GetSubject() == caller.ID || req.GetSubject() == caller.TakenFor()):
		return nil, invalid("subject: you cannot block yourself; ask another operator, or revoke your earlier credentials with --issued-before")
	}
	r, _, err := c.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: op}})
	if r.GetReason() == fsmpb.Reason_REASON_LIST_FULL {
		return nil, errBlocksFull
	}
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
	resp := &hexrv1.ListBlocksResponse{Subjects: r.GetBlockSet().GetSubjects()}
	for _, revoked := range r.GetBlockSet().GetRevocations() {
		before := timestamppb.New(time.UnixMilli(revoked.GetIssuedBefore()))
		resp.Revocations = append(resp.Revocations, &hexrv1.Revocation{Subject: revoked.GetSubject(), IssuedBefore: before})
	}
	return resp, nil
}

// revokedError says whose credential was revoked, because a broker passes its own errors on to its agents.
func revokedError(c fsm.Caller) error {
	if c.Class == fsm.ClassBroker {
		return errBrokerRevoked
	}
	return errRevoked
}
