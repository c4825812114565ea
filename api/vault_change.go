package api

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Delete hides a secret until it is undeleted, or its time for that is over.
func (v *vaultService) Delete(ctx context.Context, req *hexrv1.DeleteRequest) (*hexrv1.DeleteResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_Delete{Delete: &fsmpb.Delete{Path: string(s.path), Scope: s.scope.String()}}})
	if err != nil {
		return nil, err
	}
	w := r.GetWritten()
	return &hexrv1.DeleteResponse{Path: w.GetPath(), Version: w.GetVersion(), Scope: w.GetScope(), Replayed: replayed(r)}, nil
}

// Undelete takes a delete back.
func (v *vaultService) Undelete(ctx context.Context, req *hexrv1.UndeleteRequest) (*hexrv1.UndeleteResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_Undelete{Undelete: &fsmpb.Undelete{Path: string(s.path), Scope: s.scope.String()}}})
	if err != nil {
		return nil, err
	}
	w := r.GetWritten()
	return &hexrv1.UndeleteResponse{Path: w.GetPath(), Version: w.GetVersion(), Scope: w.GetScope(), Replayed: replayed(r)}, nil
}

// Destroy makes one version, or all of them, unreadable for good.
func (v *vaultService) Destroy(ctx context.Context, req *hexrv1.DestroyRequest) (*hexrv1.DestroyResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_Destroy{Destroy: &fsmpb.Destroy{
		Path: string(s.path), Scope: s.scope.String(), Version: req.GetVersion(), KeepBinding: req.GetKeepBinding(),
	}}})
	if err != nil {
		return nil, err
	}
	w := r.GetWritten()
	return &hexrv1.DestroyResponse{Path: w.GetPath(), Version: w.GetVersion(), Scope: w.GetScope(), Replayed: replayed(r)}, nil
}
