package vaultapi

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// maxVersions is the most that a secret can keep.
const maxVersions = 100

var (
	errVersions   = refusal.Invalid("versions: give 1 to 100 version numbers, none of them 0. To destroy all versions, delete the metadata")
	errOtherScope = refusal.Invalid("this mount writes to the agent's scope, and the secret is in another one. " +
		"Use the mount tenant/TENANT or process/TENANT/AGENT/ROLE")
)

// deleteLatest hides the current version.
func (r *Request) deleteLatest(ctx context.Context) (*answer, error) {
	err := r.node.DeleteVersion(ctx, r.path, r.mount.scope, 0)
	if errors.Is(err, refusal.UpgradeNeeded) {
		return nil, r.deleteSecret(ctx, "A delete can keep them only after an upgrade ("+err.Error()+")")
	}
	return nil, unlessMissing(err)
}

// deleteSecret is all that a cluster below feature level 4 can do. Since that destroys every version in the end, it refuses a secret
// that has earlier ones.
func (r *Request) deleteSecret(ctx context.Context, howToUpgrade string) error {
	kept, err := call[*hexrv1.VersionsResponse](ctx, r.node, hexrv1.Vault_Versions_FullMethodName, &hexrv1.VersionsRequest{Path: r.path, Scope: r.mount.scope})
	wouldBeLost := func(v *hexrv1.VersionInfo) bool {
		return !v.GetCurrent() && !v.GetPending() && !v.GetDeleted() && !v.GetDestroyed()
	}
	switch {
	case errors.Is(err, errDenied) && r.mount.scope != "": // the role main may delete in scopes that it cannot see
		return errDenied.With("this identity cannot see whether the delete would destroy earlier versions. " + howToUpgrade)
	case errors.Is(err, errDenied), errors.Is(err, errNotFound):
	case err != nil:
		return err
	case slices.ContainsFunc(kept.GetVersions(), wouldBeLost):
		return refusal.UpgradeNeeded.With("the delete would destroy the secret's earlier versions, so nothing was changed. " + howToUpgrade)
	}
	return r.change(ctx, hexrv1.Vault_Delete_FullMethodName, &hexrv1.DeleteRequest{Path: r.path, Scope: r.mount.scope})
}

func (r *Request) delete(ctx context.Context, version uint64) error {
	return unlessMissing(r.node.DeleteVersion(ctx, r.path, r.mount.scope, version))
}

// undelete first restores the whole secret, if that is deleted.
func (r *Request) undelete(ctx context.Context, version uint64) error {
	err := r.node.UndeleteVersion(ctx, r.path, r.mount.scope, version)
	switch {
	case errors.Is(err, refusal.UpgradeNeeded):
		return r.undeleteSecret(ctx)
	case errors.Is(err, errConflict):
		if err = r.undeleteSecret(ctx); err == nil {
			err = r.node.UndeleteVersion(ctx, r.path, r.mount.scope, version)
		}
	}
	return unlessMissing(err)
}

func (r *Request) undeleteSecret(ctx context.Context) error {
	err := r.change(ctx, hexrv1.Vault_Undelete_FullMethodName, &hexrv1.UndeleteRequest{Path: r.path, Scope: r.mount.scope})
	if errors.Is(err, errConflict) { // it is not deleted
		return nil
	}
	return err
}

func (r *Request) destroy(ctx context.Context, version uint64) error {
	err := r.change(ctx, hexrv1.Vault_Destroy_FullMethodName, &hexrv1.DestroyRequest{Path: r.path, Scope: r.mount.scope, Version: version})
	if errors.Is(err, errDestroyed) {
		return nil
	}
	return err
}

// eachVersion makes a change to every version that the body names. Each has its own audit row, and the first error stops the rest.
func eachVersion(change func(*Request, context.Context, uint64) error) handler {
	return inReadScope(func(r *Request, ctx context.Context) (*answer, error) {
		versions := r.body.Versions
		if len(versions) == 0 || len(versions) > maxVersions || slices.Contains(versions, 0) { // a destroy of 0 would destroy all
			return nil, errVersions
		}
		for _, version := range versions {
			if err := change(r, ctx, uint64(version)); err != nil {
				return nil, err
			}
		}
		return nil, nil
	})
}

// destroyAll keeps the binding. Otherwise Terraform would make a brokered key readable by replacing its resource.
func (r *Request) destroyAll(ctx context.Context) (*answer, error) {
	return nil, r.change(ctx, hexrv1.Vault_Destroy_FullMethodName, &hexrv1.DestroyRequest{Path: r.path, Scope: r.mount.scope, KeepBinding: true})
}

func (r *Request) change(ctx context.Context, method string, req proto.Message) error {
	_, err := r.node.Call(ctx, method, req)
	return unlessMissing(err)
}

// unlessMissing lets a change succeed for a missing secret or version, as in Vault.
func unlessMissing(err error) error {
	if errors.Is(err, errNotFound) {
		return nil
	}
	return err
}

// inReadScope refuses a change if the mount reads the path from another scope than it writes to. The change would miss the
// secret that the caller sees, and could destroy one that it doesn't.
func inReadScope(change handler) handler {
	return func(r *Request, ctx context.Context) (*answer, error) {
		if r.mount.scope == "" {
			switch info, err := r.describe(ctx); {
			case errors.Is(err, errNotFound), errors.Is(err, errDenied):
			case err != nil:
				return nil, err
			case parseScope(r.node, info.GetScope()).Kind() != fsm.ScopeAgent:
				return nil, errOtherScope
			}
		}
		return change(r, ctx)
	}
}
