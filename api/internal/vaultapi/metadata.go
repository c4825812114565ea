package vaultapi

import (
	"cmp"
	"context"
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

type versionState struct {
	Created   string `json:"created_time"`
	Deleted   string `json:"deletion_time"`
	Destroyed bool   `json:"destroyed"`
}

func stateOf(info *hexrv1.SecretInfo) versionState {
	return versionState{timeText(info.GetCreatedAt()), timeText(info.GetDeletedAt()), info.GetDestroyed()}
}

// describe treats a binding that has outlived its secret as missing.
func (r *Request) describe(ctx context.Context) (*hexrv1.SecretInfo, error) {
	if !possible(r.path) {
		return nil, errNotFound
	}
	resp, err := call[*hexrv1.DescribeResponse](ctx, r.node, hexrv1.Vault_Describe_FullMethodName,
		&hexrv1.DescribeRequest{Path: r.path, Scope: r.mount.scope})
	if resp.GetSecret().GetOnlyBinding() {
		return nil, errNotFound
	}
	return resp.GetSecret(), err
}

func (r *Request) metadata(ctx context.Context) (*answer, error) {
	info, err := r.describe(ctx)
	if err != nil {
		return nil, err
	}
	kept, err := call[*hexrv1.VersionsResponse](ctx, r.node, hexrv1.Vault_Versions_FullMethodName,
		&hexrv1.VersionsRequest{Path: r.path, Scope: info.GetScope()})
	if err != nil {
		return nil, err
	}
	allDeleted := info.GetDeletedAt()
	if info.GetVersionDeleted() {
		allDeleted = nil
	}
	// Clients look up the current version, even if writes between the two calls have pruned it.
	versions := map[uint64]versionState{info.GetVersion(): stateOf(info)}
	for _, v := range kept.GetVersions() {
		if !v.GetPending() && v.GetVersion() <= info.GetVersion() { // a newer one was written between the two calls
			versions[v.GetVersion()] = versionState{timeText(v.GetCreatedAt()), timeText(cmp.Or(v.GetDeletedAt(), allDeleted)), v.GetDestroyed()}
		}
	}
	oldest := slices.Min(slices.Collect(maps.Keys(versions)))
	created := versions[oldest].Created
	if oldest == 1 {
		oldest = 0 // as in Vault, until a version is pruned
	}
	return &answer{Data: object{
		"current_version": info.GetVersion(), "oldest_version": oldest, "max_versions": r.node.State().Settings.GetVersionsKept(),
		"created_time": created, "updated_time": timeText(info.GetCreatedAt()), "cas_required": false, "delete_version_after": "0s",
		"custom_metadata": info.GetMetadata(), "versions": versions,
	}}, nil
}
