package server

import (
	"context"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/membership"
)

// nodeService is what other nodes call (cluster.Backend). The embedded parts answer the rest.
type nodeService struct {
	node   *node.Node
	status *status

	auditRoots          // Root
	*membership.Members // IsMember, Fenced, CheckEpoch
	membership.Service  // Join, Enter, Change, CheckRemoval
	keyring.Release     // Key
	keyring.Reseal      // KeyUse
	keyring.Signing     // Sign
}

// Propose takes a batch of accesses from a follower.
func (s nodeService) Propose(ctx context.Context, from string, proposal []byte) ([]byte, error) {
	return s.node.HandlePropose(ctx, from, proposal)
}

func (s nodeService) Status(from string) (*clusterpb.StatusResponse, error) {
	return s.status.forNodes(from), nil
}
