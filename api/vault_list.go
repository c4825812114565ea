package api

import (
	"context"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// outlinedScopes is for how many scopes a node keeps what it needs for brief lists.
const outlinedScopes = 4096

func newOutlines() fsm.Outlines {
	cache, _ := lru.New[string, fsm.Outline](outlinedScopes) // the size is positive
	return cache
}

// List returns a page of secrets' metadata. The log grants the scopes; this node reads them from its
// own store.
func (v *vaultService) List(ctx context.Context, req *hexrv1.ListRequest) (*hexrv1.ListResponse, error) {
	c := callOf(ctx)
	op, err := listOp(c, req)
	if err != nil {
		return nil, err
	}
	pages := pageTokens{v.replica.Keys(), "list\x00" + c.caller.ID + "\x00" + op.GetPrefix() + "\x00" + op.GetScope()}
	if op.GetAllScopes() {
		pages.query += "\x00all scopes"
	}
	after, err := pages.open(req.GetPageToken())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decideAndApply(ctx, &fsmpb.Access{Op: &fsmpb.Access_List{List: op}})
	if err != nil {
		return nil, err
	}
	q := fsm.ListQuery{
		TrustDomain: v.replica.trustDomain, Now: v.replica.Store().State().Time, Scopes: r.GetListGrant().GetScopes(), Prefix: op.GetPrefix(), After: after,
		Limit: pageSize(req.GetPageSize()), IncludeDeleted: req.GetIncludeDeleted(),
		Overdue: req.GetOverdue(), AllOverdue: op.GetAllOverdue(), AllScopes: op.GetAllScopes(), Folders: req.GetFolders(),
	}
	if req.GetBrief() {
		q.Outlines, q.Paths = v.outlines, req.GetPaths()
	}
	var page fsm.ListPage
	err = v.scans.Run(ctx, c.permit, func() (_ int, err error) {
		err = v.replica.Store().Read(func(r fsm.Rows) error {
			page, err = fsm.List(ctx, r, q)
			return err
		})
		return page.Looked / ratelimit.RecordsPerAccess, err
	})
	if err != nil {
		return nil, err
	}
	resp := &hexrv1.ListResponse{Folders: page.Folders}
	for _, secret := range page.Secrets {
		resp.Secrets = append(resp.Secrets, secretInfo(secret))
	}
	resp.NextPageToken, err = pages.seal(page.Next)
	return resp, err
}

// listOp returns what the log must grant for a request.
func listOp(c *call, req *hexrv1.ListRequest) (*fsmpb.List, error) {
	prefix, err := fsm.ParsePrefix(req.GetPrefix())
	if err != nil {
		return nil, invalid("prefix: " + err.Error())
	}
	op := &fsmpb.List{Prefix: prefix, AllScopes: req.GetAllScopes()}
	noTenant := req.GetScope() == "" && c.caller.Class == fsm.ClassOperator
	switch {
	case op.AllScopes && req.GetFolders():
		err = invalid("folders: it cannot be combined with all_scopes")
	case op.AllScopes && noTenant:
		err = invalid("scope: an operator belongs to no tenant, so name one, as in `hexrd list --all-scopes --tenant TENANT`")
	case op.AllScopes && req.GetScope() == "":
		op.Scope = fsm.Scope{TrustDomain: c.caller.TrustDomain, Tenant: c.caller.Tenant}.String()
	case req.GetOverdue() && noTenant:
		op.AllOverdue = true
	case req.GetOverdue() && req.GetScope() == "" && c.caller.Class == fsm.ClassProvisioner:
		err = invalid("scope: name one, or search the whole tenant with `hexrd list --overdue --all-scopes`")
	default:
		op.Scope, err = readScope(c, req.GetScope())
	}
	return op, err
}

func secretInfo(secret *fsmpb.Secret) *hexrv1.SecretInfo {
	return &hexrv1.SecretInfo{
		Path: secret.GetPath(), Scope: secret.GetScope(), Version: secret.GetVersion(), Metadata: secret.GetLabels(),
		CreatedAt: timestamp(secret.GetCreatedAt()), DeletedAt: timestamp(secret.GetDeletedAt()), Size: secret.GetSize(),
		ByProvisioner: secret.GetByProvisioner(), Rotation: period(secret.GetRotation()),
		RotationDueAt: timestamp(secret.GetRotationDue()), Overdue: secret.GetOverdue(), Destroyed: secret.GetDestroyed(), OnlyBinding: secret.GetOnlyBinding(),
		Binding: bindingInfo(secret.GetBinding()), Role: roleInfo(secret.GetRole()), ExpiresAt: timestamp(secret.GetExpiresAt()), Object: secret.GetObject(),
		Limit: limitInfo(secret.GetLimit()), Usage: usageInfo(secret.GetCounts()), VersionDeleted: secret.GetVersionDeleted(),
	}
}

// period converts the time between rotations; 0: there is no schedule.
func period(ns int64) *durationpb.Duration {
	if ns == 0 {
		return nil
	}
	return durationpb.New(time.Duration(ns))
}

// timestamp converts a time of the replicated state; 0: it is not set.
func timestamp(ns int64) *timestamppb.Timestamp {
	if ns == 0 {
		return nil
	}
	return timestamppb.New(time.Unix(0, ns))
}
