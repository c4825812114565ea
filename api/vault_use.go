package api

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

var errAgentToken = refusal.New(codes.Unauthenticated, "BAD_AGENT_TOKEN",
	"not a valid agent JWT-SVID for this broker: fetch one whose only audience is the broker's SPIFFE ID and that expires within an hour. "+
		"For tokens that hexrd did not issue, nodes that run with --bundle also need --jwt-bundle")

// Use puts the use through the log in the agent's name, and opens the value that the log grants. Both the broker and the agent
// must still be admitted at that point. The call counts against the agent's limits, so that one agent can't exhaust the broker's.
func (v *vaultService) Use(ctx context.Context, req *hexrv1.UseRequest) (_ *hexrv1.UseResponse, err error) {
	broker := callOf(ctx)
	agent, err := v.admitAgent(ctx, broker, req.GetAgentToken())
	if err != nil {
		return nil, err
	}
	defer releaseAgent(ctx, agent, &err)
	agent.permit.ChargeBytes(proto.Size(req)) // as much as the broker has paid for it
	path, scope, err := secretToRead(agent, req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	use := &fsmpb.Use{
		Path: path, Scope: scope, Broker: broker.caller.ID,
		Method: req.GetMethod(), Host: req.GetHost(), Port: req.GetPort(), UrlPath: req.GetUrlPath(), Database: req.GetDatabase(),
	}
	if v.replica.state().Level >= 2 { // below it, no target depends on the broker's level
		use.BrokerLevel = req.GetBrokerLevel()
	}
	if err := binding.CheckUse(use); err != nil {
		return nil, invalid(err.Error())
	}
	r, index, err := v.replica.decide(context.WithValue(ctx, callKey{}, agent), &fsmpb.Access{Op: &fsmpb.Access_Use{Use: use}})
	if err != nil {
		return nil, explainLimit(r, explainUnbound(r, err))
	}
	broker.decided = index
	if err := v.replica.checkCaller(broker); err != nil {
		return nil, err
	}
	resp, err := v.openUse(agent, r)
	if err != nil {
		return nil, err
	}
	resp.Receipt, err = receipts{v.replica.Keys(), agent.caller.ID}.sign(r.GetReceipt())
	return resp, err
}

// openUse returns the value or the token of a granted use.
func (v *vaultService) openUse(agent *call, r *fsmpb.Result) (*hexrv1.UseResponse, error) {
	if grant := r.GetTokenGrant(); grant != nil {
		token, _, err := v.signToken(agent, r)
		return &hexrv1.UseResponse{
			Value: []byte(token), Version: grant.GetVersion(), Scope: r.GetReceipt().GetScope(),
			Role: roleInfo(grant.GetRole()), Target: targetInfo(grant.GetTarget()),
		}, err
	}
	secret, err := v.values.open(agent, r.GetSecret())
	if err != nil {
		return nil, err
	}
	agent.permit.ChargeBytes(len(secret.GetValue()))
	bound := bindingInfo(r.GetSecret().GetBinding())
	resp := &hexrv1.UseResponse{
		Version: secret.GetVersion(), Scope: secret.GetScope(), Target: bound.GetTargets()[0], Exchange: bound.GetExchange(), Lead: bound.GetLead(),
	}
	if resp.Exchange != nil { // a broker that knows no exchanges would send value to the target
		if resp.ExchangeSecret, err = v.withClientSecret(agent, secret.GetValue(), r.GetSecret().GetClientSecret()); err != nil {
			return nil, err
		}
	} else {
		resp.Value = secret.GetValue()
	}
	return resp, nil
}

// admitAgent is agentBehind within the agent's own limits, and its turn at the gate. The caller must defer releaseAgent.
func (v *vaultService) admitAgent(ctx context.Context, broker *call, token string) (*call, error) {
	agent, err := v.agentBehind(ctx, broker, token)
	if err != nil {
		return nil, err
	}
	permit, pause, err := v.replica.admit(v.limits, agent.peer, v.gate)
	if err != nil {
		sleep.For(ctx, pause)
		return nil, err
	}
	agent.permit = permit
	return agent, nil
}

func releaseAgent(ctx context.Context, agent *call, err *error) {
	recordOutcome(ctx, agent, *err)
	agent.permit.Release()
}

// CheckUse says from this node's state whether the agent's requests may go on. Without a leader the node
// may have missed a block.
func (v *vaultService) CheckUse(ctx context.Context, req *hexrv1.CheckUseRequest) (*hexrv1.CheckUseResponse, error) {
	broker := callOf(ctx)
	agent, err := v.agentBehind(ctx, broker, req.GetAgentToken())
	if err != nil {
		return nil, err
	}
	if agent.caller.Tenant != broker.caller.Tenant {
		return nil, errDenied
	}
	if err := v.replica.checkCaller(agent); err != nil {
		return nil, err
	}
	if healthy, _ := v.replica.Healthy(); !healthy {
		return nil, refusal.NoLeader
	}
	ended, err := receipts{v.replica.Keys(), agent.caller.ID}.ended(v.replica.Store(), req.GetReceipts())
	return &hexrv1.CheckUseResponse{Ended: ended}, err
}

// agentBehind returns a copy of the broker's call whose caller is the agent that the token names. The copy expires with the
// broker's SVID or with the token, whichever comes first.
func (v *vaultService) agentBehind(ctx context.Context, broker *call, token string) (*call, error) {
	holder, err := v.tokens.verify(ctx, broker.caller.ID, token)
	if err != nil {
		return nil, err
	}
	caller, err := v.replica.identify(v.limits, holder.ID)
	switch {
	case err != nil:
		return nil, err
	case caller.Class != fsm.ClassAgent:
		return nil, v.replica.refuseIdentity(errAgentToken)
	}
	agent := *broker
	agent.caller, agent.peer, agent.brokerIssued = caller, holder, broker.peer.IssuedAt
	agent.peer.Addr, agent.peer.UserAgent = broker.peer.Addr, broker.peer.UserAgent
	agent.peer.Signers = slices.Concat(holder.Signers, broker.peer.Signers)
	if broker.peer.NotAfter.Before(holder.NotAfter) {
		agent.peer.NotAfter = broker.peer.NotAfter
	}
	return &agent, nil
}
