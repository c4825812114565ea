package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const reasonUpgradeNeeded = "UPGRADE_NEEDED"

// FinishUpgrade raises the cluster's feature level to the highest one that its members support. After that, no node can go back
// to a version without that level. It returns ErrPrecondition, naming the nodes, while a member is older than the others or
// does not answer.
func (c *Client) FinishUpgrade(ctx context.Context) (*hexrv1.FinishUpgradeResponse, error) {
	return callUpgraded(ctx, c, func(ctx context.Context, n hexrv1.ClusterClient) (*hexrv1.FinishUpgradeResponse, error) {
		return n.FinishUpgrade(ctx, &hexrv1.FinishUpgradeRequest{})
	})
}

// RequireLevel returns an error with the reason UPGRADE_NEEDED if the cluster's feature level is lower than level.
func (c *Client) RequireLevel(ctx context.Context, level uint32) error {
	return c.requireLevel(ctx, level)
}

// confirmedLevel spares a bulk import one call for each put. It expires, because restoring a backup can lower the level.
type confirmedLevel struct {
	level uint32
	until time.Time
}

// requireLevel must succeed before the client sends a field that needs a feature level. A node of 0.1.0 would drop the field
// silently, and a cluster above level 0 has no such node.
func (c *Client) requireLevel(ctx context.Context, level uint32) error {
	if known := c.level.Load(); known != nil && known.level >= level && time.Now().Before(known.until) {
		return nil
	}
	_, err := callUpgraded(ctx, c, func(ctx context.Context, n hexrv1.ClusterClient) (*hexrv1.RequireLevelResponse, error) {
		return n.RequireLevel(ctx, &hexrv1.RequireLevelRequest{Level: level})
	})
	if err == nil {
		c.level.Store(&confirmedLevel{level, time.Now().Add(10 * time.Second)})
	}
	return err
}

// callUpgraded calls a method that nodes of 0.1.0 lack. It prefers the answer of a newer node, which names every node to upgrade.
func callUpgraded[R any](ctx context.Context, c *Client, do func(context.Context, hexrv1.ClusterClient) (R, error)) (resp R, err error) {
	var old []string // addresses
	for range c.members.count() {
		var asked *node
		resp, err = call(ctx, c, func(ctx context.Context, n grpc.ClientConnInterface) (R, error) {
			asked = n.(*node)
			return do(ctx, hexrv1.NewClusterClient(n))
		})
		if e, ok := errors.AsType[*Error](err); !ok || e.Code != codes.Unimplemented {
			return resp, err
		}
		old = append(old, asked.addr)
		c.members.skip(asked)
	}
	slices.Sort(old)
	return resp, &Error{Code: codes.FailedPrecondition, Reason: reasonUpgradeNeeded, Message: fmt.Sprintf(
		"the nodes at %s only support feature level 0: an operator must upgrade all nodes, then run `hexrd upgrade finish`", strings.Join(slices.Compact(old), ", "))}
}
