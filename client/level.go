package client

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// FinishUpgrade raises the cluster's feature level to the highest one that its members support. After that, no node can go back
// to a version without that level. It returns ErrPrecondition, naming the nodes, while a member is older than the others or
// does not answer.
func (c *Client) FinishUpgrade(ctx context.Context) (*hexrv1.FinishUpgradeResponse, error) {
	return c.cluster().FinishUpgrade(ctx, &hexrv1.FinishUpgradeRequest{})
}

// RequireLevel returns ErrPrecondition, with the steps that an operator must take, if the cluster is below a feature level.
func (c *Client) RequireLevel(ctx context.Context, level uint32) error {
	_, err := c.cluster().RequireLevel(ctx, &hexrv1.RequireLevelRequest{Level: level})
	return err
}
