package api

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// IssueToken puts the access through the log, and signs the token that the log grants.
func (v *vaultService) IssueToken(ctx context.Context, req *hexrv1.IssueTokenRequest) (*hexrv1.IssueTokenResponse, error) {
	c := callOf(ctx)
	path, scope, err := secretToRead(c, req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_IssueToken{IssueToken: &fsmpb.IssueToken{Path: path, Scope: scope}}})
	if err != nil {
		return nil, err
	}
	token, expires, err := v.signToken(c, r)
	return &hexrv1.IssueTokenResponse{
		Token: token, ExpiresAt: timestamppb.New(expires), Role: roleInfo(r.GetTokenGrant().GetRole()), Version: r.GetTokenGrant().GetVersion(),
	}, err
}

// accessesPerToken is what a signature costs a caller's rate: it takes a node as long as so many accesses.
const accessesPerToken = 16

// signToken signs the token that a result grants the agent. First it checks once more that the agent's
// identity still holds, as for a value.
func (v *vaultService) signToken(agent *call, r *fsmpb.Result) (token string, expires time.Time, err error) {
	if err := v.replica.checkCaller(agent); err != nil {
		return "", time.Time{}, err
	}
	agent.permit.Charge(accessesPerToken)
	claims := fsm.TokenFor(r, v.replica.trustDomain)
	token, err = v.replica.Keys().SignToken(r.GetTokenGrant().GetKeyId(), claims)
	if errors.Is(err, seal.ErrNoKey) {
		err = errNoKey
	}
	return token, claims.ExpiresAt, err
}

// parseRole converts the cloud role of a put, which comes in place of a value; nil: it is not given.
func parseRole(req *hexrv1.PutRequest) (*fsmpb.CloudRole, error) {
	given := req.GetRole()
	if given == nil {
		return nil, nil
	}
	if len(req.GetValue()) > 0 || req.GetBinding() != nil {
		return nil, invalid("role: a cloud role cannot have a value or a binding")
	}
	role := binding.CompleteRole(&fsmpb.CloudRole{Provider: given.GetProvider(), Audience: given.GetAudience(), Settings: given.GetSettings()})
	if err := binding.CheckRole(role); err != nil {
		return nil, invalid("role." + err.Error())
	}
	return role, nil
}

// roleInfo is the inverse of parseRole.
func roleInfo(role *fsmpb.CloudRole) *hexrv1.CloudRole {
	if role == nil {
		return nil
	}
	return &hexrv1.CloudRole{Provider: role.GetProvider(), Audience: role.GetAudience(), Settings: role.GetSettings()}
}
