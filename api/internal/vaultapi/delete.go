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
		"Use the mount tenant/TENANT or process/TENANT/AGENT/PROCESS")
)

func (r *Request) delete(ctx context.Context) (*answer, error) {
	return nil, r.change(ctx, hexrv1.Vault_Delete_FullMethodName, &hexrv1.DeleteRequest{Path: r.path, Scope: r.mount.scope})
}

func (r *Request) undelete(ctx context.Context) (*answer, error) {
	err := r.change(ctx, hexrv1.Vault_Undelete_FullMethodName, &hexrv1.UndeleteRequest{Path: r.path, Scope: r.mount.scope})
	if errors.Is(err, errConflict) { // it is not deleted
		return nil, nil
	}
	return nil, err
}

func (r *Request) destroy(ctx context.Context) (*answer, error) {
	versions := r.body.Versions
	if len(versions) == 0 || len(versions) > maxVersions || slices.Contains(versions, 0) { // natively, 0 means all
		return nil, errVersions
	}
	for _, version := range versions {
		err := r.change(ctx, hexrv1.Vault_Destroy_FullMethodName, &hexrv1.DestroyRequest{Path: r.path, Scope: r.mount.scope, Version: uint64(version)})
		if err != nil && !errors.Is(err, errDestroyed) {
			return nil, err
		}
	}
	return nil, nil
}

// destroyAll keeps the binding. Otherwise Terraform would make a brokered key readable by replacing its resource.
func (r *Request) destroyAll(ctx context.Context) (*answer, error) {
	return nil, r.change(ctx, hexrv1.Vault_Destroy_FullMethodName, &hexrv1.DestroyRequest{Path: r.path, Scope: r.mount.scope, KeepBinding: true})
}

// change succeeds for a missing secret, as in Vault.
func (r *Request) change(ctx context.Context, method string, req proto.Message) error {
	if _, err := r.node.Call(ctx, method, req); !errors.Is(err, errNotFound) {
		return err
	}
	return nil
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
