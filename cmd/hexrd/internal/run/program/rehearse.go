package program

import (
	"context"
	"math"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// RehearsePut returns the error that a put would get, and stores nothing. It expects a version that no secret has, which the cluster
// compares after all checks except shadowing and quotas. The audit shows a put with a conflict.
func RehearsePut(ctx context.Context, c *client.Client, path string, value []byte, o client.PutOptions) error {
	o.Expected = new(uint64(math.MaxUint64))
	_, err := Patiently(ctx, func() (*hexrv1.PutResponse, error) { return c.Put(ctx, path, value, o) })
	if refusalReason(err) == "VERSION_CONFLICT" {
		return nil
	}
	return err
}
