package api

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// RenewBegin asks for the lease in the agent's name, as Use does for the value.
func (v *vaultService) RenewBegin(ctx context.Context, req *hexrv1.RenewBeginRequest) (_ *hexrv1.RenewBeginResponse, err error) {
	broker := callOf(ctx)
	agent, err := v.admitAgent(ctx, broker, req.GetAgentToken())
	if err != nil {
		return nil, err
	}
	defer releaseAgent(ctx, agent, &err)
	path, scope, err := secretToRead(agent, req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(context.WithValue(ctx, callKey{}, agent), &fsmpb.Access{Op: &fsmpb.Access_RenewBegin{RenewBegin: &fsmpb.RenewBegin{
		Path: path, Scope: scope, Version: req.GetVersion(), Broker: broker.caller.ID,
	}}})
	if err != nil {
		return nil, err
	}
	lease := r.GetRotation()
	return &hexrv1.RenewBeginResponse{Generation: lease.GetGeneration(), LeaseUntil: timestamp(lease.GetLeaseUntil())}, nil
}

// RenewCommit stores a refreshed grant in the broker's own name. It ignores value_max_bytes, because a refusal would lose the grant.
func (v *vaultService) RenewCommit(ctx context.Context, req *hexrv1.RenewCommitRequest) (*hexrv1.RenewCommitResponse, error) {
	c := callOf(ctx)
	grant := seal.NewPlaintext(req.GetExchangeSecret())
	defer grant.Wipe()
	s, err := parseSecretToWrite(c, req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	if !isOAuthGrant(grant.Reveal()) {
		return nil, invalid("exchange_secret: use a JSON object with a refresh_token")
	}
	sealed, err := v.values.seal(c, s, grant)
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_RenewCommit{RenewCommit: &fsmpb.RenewCommit{
		Path: string(s.path), Scope: s.scope.String(), Generation: req.GetGeneration(), Sealed: sealed, Size: uint64(grant.Len()),
	}}})
	if err != nil {
		return nil, err
	}
	return &hexrv1.RenewCommitResponse{Version: r.GetWritten().GetVersion()}, nil
}
