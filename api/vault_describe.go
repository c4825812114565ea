package api

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Describe returns a secret's metadata.
func (v *vaultService) Describe(ctx context.Context, req *hexrv1.DescribeRequest) (*hexrv1.DescribeResponse, error) {
	path, scope, err := secretToRead(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{Path: path, Scope: scope}},
	})
	if err != nil {
		return nil, err
	}
	return &hexrv1.DescribeResponse{Secret: secretInfo(r.GetSecret())}, nil
}

// Versions lists a secret's versions without their values.
func (v *vaultService) Versions(ctx context.Context, req *hexrv1.VersionsRequest) (*hexrv1.VersionsResponse, error) {
	path, scope, err := secretToRead(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_Versions{Versions: &fsmpb.Versions{Path: path, Scope: scope}},
	})
	if err != nil {
		return nil, err
	}
	list := r.GetVersionList()
	resp := &hexrv1.VersionsResponse{Path: list.GetPath(), Scope: list.GetScope()}
	for _, version := range list.GetVersions() {
		resp.Versions = append(resp.Versions, &hexrv1.VersionInfo{
			Version: version.GetVersion(), CreatedAt: timestamp(version.GetCreatedAt()), Size: version.GetSize(),
			Deleted: version.GetDeleted(), Destroyed: version.GetDestroyed(), Current: version.GetCurrent(), Pending: version.GetPending(),
			DeletedAt: timestamp(version.GetDeletedAt()), ExpiresAt: timestamp(version.GetExpiresAt()), BindingChanged: version.GetBindingChanged(),
		})
	}
	return resp, nil
}
