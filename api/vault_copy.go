package api

import (
	"cmp"
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Copy creates a secret from another. It reads nothing from this node's store, so the node may lag.
func (v *vaultService) Copy(ctx context.Context, req *hexrv1.CopyRequest) (*hexrv1.CopyResponse, error) {
	c := callOf(ctx)
	from, err := parseSecretToWrite(c, req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	to, err := parseSecretToWrite(c, cmp.Or(req.GetToPath(), req.GetPath()), cmp.Or(req.GetToScope(), req.GetScope()))
	if err != nil {
		return nil, invalid("to_" + refusalOf(err).Message)
	}
	op := &fsmpb.Copy{Path: string(to.path), Scope: to.scope.String(), SourcePath: string(from.path), SourceScope: from.scope.String()}
	if op.SourceVersion, op.Sealed, err = v.reseal(ctx, from, to); err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_Copy{Copy: op}})
	if err != nil {
		return nil, err
	}
	w := r.GetWritten()
	return &hexrv1.CopyResponse{
		Path: w.GetPath(), Version: w.GetVersion(), Scope: w.GetScope(), Replayed: replayed(r), SourceVersion: w.GetRestored(),
		ExpiresAt: timestamp(w.GetExpiresAt()), Binding: bindingInfo(w.GetBinding()), Limit: limitInfo(w.GetLimit()),
	}, nil
}

// reseal has the log release the source's current version, and seals its value for the destination. If the log refuses, it returns
// no version and no error: the call may be the retry of a copy that was granted, and only the copy's own access can tell.
func (v *vaultService) reseal(ctx context.Context, from, to secretToWrite) (version uint64, sealed []byte, _ error) {
	read := *callOf(ctx)
	read.method, read.digest = &method{audited: audit.OpDescribe}, nil
	r, _, err := v.replica.decide(context.WithValue(ctx, callKey{}, &read), &fsmpb.Access{Op: &fsmpb.Access_Describe{Describe: &fsmpb.Describe{
		Path: string(from.path), Scope: from.scope.String(), CopyPath: string(to.path), CopyScope: to.scope.String(),
	}}})
	if err != nil {
		if r != nil && refusalOf(err).Final() {
			err = nil
		}
		return 0, nil, err
	}
	source := r.GetSecret()
	read.permit.ChargeBytes(int(source.GetSize()))
	if err := read.permit.Grow(1+int(source.GetSize())/ratelimit.BytesPerAccess, v.replica.limits()); err != nil {
		return 0, nil, err
	}
	value, err := v.values.decrypt(&read, from.scope, source)
	if err != nil {
		return 0, nil, err
	}
	defer value.Wipe()
	sealed, err = v.values.seal(&read, to, value)
	return source.GetVersion(), sealed, err
}
