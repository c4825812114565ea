package api

import (
	"context"
	"errors"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// Open lets agents into a cluster that was recovered or restored. A cluster whose level is too low for that was never closed.
func (c *clusterService) Open(ctx context.Context, _ *hexrv1.OpenRequest) (*hexrv1.OpenResponse, error) {
	_, err := c.replica.decideForAll(ctx, &fsmpb.Access{Op: &fsmpb.Access_Open{Open: &fsmpb.Open{}}})
	if errors.Is(err, errConflict) || errors.Is(err, refusal.UpgradeNeeded) {
		return &hexrv1.OpenResponse{AlreadyOpen: true}, nil
	}
	return &hexrv1.OpenResponse{}, err
}
