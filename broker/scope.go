package broker

import (
	"context"
	"errors"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

var errOtherScope = &client.Error{Code: codes.PermissionDenied, Reason: "NO_ROLE",
	Message: "a secret in another scope has replaced the one that the program's roles shared: restart the program"}

// scopeFallback is a Vault that accepts a use's scope below feature level 2 too. There it asks without the scope, and refuses a
// secret from another one. It cannot check a cloud role, or anything from a node of 0.1.0, since those come without their scope.
type scopeFallback struct {
	Vault
	// below is set while the cluster is known to be below level 2. Asking each time would make a node poll all members.
	below atomic.Bool
}

func (v *scopeFallback) Use(ctx context.Context, req *hexrv1.UseRequest) (client.Used, error) {
	if req.GetScope() == "" {
		return v.Vault.Use(ctx, req)
	}
	if !v.below.Load() {
		used, err := v.Vault.Use(ctx, req)
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Reason != "UPGRADE_NEEDED" {
			return used, err
		}
	}
	unscoped := proto.CloneOf(req)
	unscoped.Scope = ""
	used, err := v.Vault.Use(ctx, unscoped)
	v.below.Store(err == nil && used.Receipt == "")
	switch {
	case used.Scope == "" || used.Scope == req.GetScope():
		return used, err
	case used.Receipt != "": // the level was just raised
		return v.Vault.Use(ctx, req)
	}
	return client.Used{}, errOtherScope
}
