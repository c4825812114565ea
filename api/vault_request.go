package api

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// requestCost is how many accesses it costs to create, answer or list secret requests. Each of these reads the row that holds all
// requests of the tenant.
const requestCost = 50

// RequestSecret asks for a secret in the agent's name.
func (v *vaultService) RequestSecret(ctx context.Context, req *hexrv1.RequestSecretRequest) (*hexrv1.SecretRequest, error) {
	path, err := parsePath(req.GetPath())
	if err != nil {
		return nil, err
	}
	permit := callOf(ctx).permit
	permit.Charge(requestCost - 1)
	if err := permit.Grow(requestCost, v.replica.limits()); err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_RequestSecret{
		RequestSecret: &fsmpb.RequestSecret{Path: string(path), Reason: req.GetReason()},
	}})
	return requestInfo(r.GetSecretRequest()), err
}

// ListRequests shows requests. The log grants whose, and this node reads them from its own store.
func (v *vaultService) ListRequests(ctx context.Context, _ *hexrv1.ListRequestsRequest) (*hexrv1.ListRequestsResponse, error) {
	r, _, err := v.replica.decideAndApply(ctx, &fsmpb.Access{Op: &fsmpb.Access_ListRequests{ListRequests: &fsmpb.ListRequests{}}})
	if err != nil {
		return nil, err
	}
	resp := &hexrv1.ListRequestsResponse{}
	err = v.scans.Run(ctx, callOf(ctx).permit, func() (int, error) {
		return requestCost, v.replica.Store().Read(func(rows fsm.Rows) error {
			for _, q := range fsm.SecretRequests(rows, v.replica.state(), r.GetListGrant()) {
				resp.Requests = append(resp.Requests, requestInfo(q))
			}
			return nil
		})
	})
	return resp, err
}

// DenyRequest refuses a request. A put approves one.
func (v *vaultService) DenyRequest(ctx context.Context, req *hexrv1.DenyRequestRequest) (*hexrv1.SecretRequest, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	callOf(ctx).permit.Charge(requestCost)
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_DenyRequest{DenyRequest: &fsmpb.DenyRequest{
		Path: string(s.path), Scope: s.scope.String(), Id: req.GetId(), Reason: req.GetReason(),
	}}})
	return requestInfo(r.GetSecretRequest()), err
}

func requestInfo(q *fsmpb.SecretRequest) *hexrv1.SecretRequest {
	info := &hexrv1.SecretRequest{
		Id: q.GetId(), Path: q.GetPath(), Scope: q.GetScope(), Reason: q.GetReason(), State: hexrv1.SecretRequest_State(q.GetState()),
		Answer: q.GetAnswer(), CreatedAt: timestamp(q.GetCreatedAt()), EndsAt: timestamp(q.GetEndsAt()),
	}
	for _, a := range q.GetAskers() {
		info.Askers = append(info.Askers, &hexrv1.Asker{Role: a.GetRole(), Person: a.GetPerson()})
	}
	return info
}
