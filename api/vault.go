package api

import (
	"context"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/overload"
)

// vaultService reads and writes secrets.
type vaultService struct {
	hexrv1.UnsafeVaultServer // a method that is missing does not compile
	replica                  *replica
	values                   values
	tokens                   *brokerTokens
	limits                   *ratelimit.Limiter
	gate                     *overload.Gate // or nil
	scans                    ratelimit.Scanner
	outlines                 fsm.Outlines
	stopping                 <-chan struct{}
}

// WhoAmI is answered without the log: it says who is at the other end of the connection, and where the
// cluster's members are as far as this node knows.
func (v *vaultService) WhoAmI(ctx context.Context, _ *hexrv1.WhoAmIRequest) (*hexrv1.WhoAmIResponse, error) {
	c := callOf(ctx)
	resp := &hexrv1.WhoAmIResponse{
		SpiffeId: c.caller.ID, Class: c.caller.Class.String(), Svid: c.peer.Kind,
		ExpiresAt: timestamppb.New(c.peer.NotAfter), Node: v.replica.NodeID(), TakenFor: c.caller.TakenFor(), Nodes: v.replica.addresses(),
	}
	for _, scope := range fsm.ReadScopes(c.caller) {
		resp.Scopes = append(resp.Scopes, scope.String())
	}
	return resp, nil
}
