package program

import (
	"context"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// batchSize is the most paths that a node accepts in one call.
const batchSize = 100

// The functions in this file wait when the caller is over its rate limit.

func whoAmI(ctx context.Context, c *client.Client) (*hexrv1.WhoAmIResponse, error) {
	return Patiently(ctx, func() (*hexrv1.WhoAmIResponse, error) { return c.WhoAmI(ctx) })
}

// listAll returns the metadata of all secrets that an agent may read, including deleted ones.
func listAll(ctx context.Context, c *client.Client) ([]*hexrv1.SecretInfo, error) {
	return Patiently(ctx, func() (all []*hexrv1.SecretInfo, _ error) {
		for info, err := range c.List(ctx, client.ListOptions{PageSize: 1000, IncludeDeleted: true}) {
			if err != nil {
				return nil, err
			}
			all = append(all, info)
		}
		return all, nil
	})
}

func getOne(ctx context.Context, c *client.Client, path string) (client.Secret, error) {
	return Patiently(ctx, func() (client.Secret, error) { return c.Get(ctx, path) })
}

// getAll returns a result for each path, in order.
func getAll(ctx context.Context, c *client.Client, paths []string) ([]client.Result, error) {
	var all []client.Result
	for batch := range slices.Chunk(paths, batchSize) {
		results, err := Patiently(ctx, func() ([]client.Result, error) { return c.BatchGet(ctx, batch, "") })
		if err != nil {
			return nil, err
		}
		for _, r := range results {
			if refusalReason(r.Err) == "BATCH_TOO_LARGE" {
				r.Secret, r.Err = getOne(ctx, c, r.Path)
			}
			all = append(all, r)
		}
	}
	if len(paths) < batchSize {
		return all, nil
	}
	// A node makes the next call wait for the cost of a batch. That must not be the program's first call.
	_, err := whoAmI(ctx, c)
	return all, err
}
