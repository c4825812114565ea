package api

import (
	"context"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// No RPC offers these calls. Each is validated, limited and counted as the native method that it resembles.

func (x *vaultExchange) DeleteVersion(ctx context.Context, path, scope string, version uint64) error {
	op := &fsmpb.OneVersion{Path: path, Scope: scope, Version: version}
	return x.markVersion(ctx, hexrv1.Vault_Delete_FullMethodName, &hexrv1.DeleteRequest{Path: path, Scope: scope},
		op, &fsmpb.Access{Op: &fsmpb.Access_DeleteVersion{DeleteVersion: op}})
}

func (x *vaultExchange) UndeleteVersion(ctx context.Context, path, scope string, version uint64) error {
	op := &fsmpb.OneVersion{Path: path, Scope: scope, Version: version}
	return x.markVersion(ctx, hexrv1.Vault_Undelete_FullMethodName, &hexrv1.UndeleteRequest{Path: path, Scope: scope},
		op, &fsmpb.Access{Op: &fsmpb.Access_UndeleteVersion{UndeleteVersion: op}})
}

// markVersion completes the scope of op, and proposes a, which contains op.
func (x *vaultExchange) markVersion(ctx context.Context, method string, req proto.Message, op *fsmpb.OneVersion, a *fsmpb.Access) error {
	_, err := x.invoke(ctx, method, req, func(ctx context.Context, _ proto.Message) (proto.Message, error) {
		s, err := parseSecretToWrite(callOf(ctx), op.GetPath(), op.GetScope())
		if err != nil {
			return nil, err
		}
		op.Scope = s.scope.String()
		_, _, err = x.t.calls.replica.decide(ctx, a)
		return nil, err
	})
	return err
}

func (x *vaultExchange) Write(ctx context.Context, req *hexrv1.PutRequest) (resp *hexrv1.PutResponse, err error) {
	_, err = x.invoke(ctx, hexrv1.Vault_Put_FullMethodName, req, func(ctx context.Context, _ proto.Message) (_ proto.Message, err error) {
		resp, err = x.t.services.vault.put(ctx, req, x.State().Level >= 4)
		return nil, err
	})
	return resp, err
}

func (x *vaultExchange) Unreadable() *hexrv1.SecretInfo {
	if x.last == nil || x.last.unreadable == nil {
		return nil
	}
	return secretInfo(x.last.unreadable)
}
