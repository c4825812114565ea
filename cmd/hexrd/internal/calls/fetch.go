package calls

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// batchSize is the most paths that a node accepts in one call.
const batchSize = 100

// WhoAmI returns the caller's identity.
func WhoAmI(ctx context.Context, c *client.Client) (*hexrv1.WhoAmIResponse, error) {
	return Patiently(ctx, func() (*hexrv1.WhoAmIResponse, error) { return c.WhoAmI(ctx) })
}

// ListBrief returns the metadata of a scope's secrets, including deleted ones. The empty scope has all that an agent may read.
// The node may omit the readable secrets in folders, except those at paths.
func ListBrief(ctx context.Context, c *client.Client, scope string, paths ...string) ([]*hexrv1.SecretInfo, error) {
	inFolders := slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		return !strings.Contains(path, "/") || !utf8.ValidString(path) // a request cannot hold other text
	})
	return list(ctx, c, client.ListOptions{Scope: scope, Brief: true, Paths: inFolders})
}

func list(ctx context.Context, c *client.Client, o client.ListOptions) ([]*hexrv1.SecretInfo, error) {
	o.PageSize, o.IncludeDeleted = 1000, true
	return Patiently(ctx, func() (all []*hexrv1.SecretInfo, _ error) {
		for info, err := range c.List(ctx, o) {
			if err != nil {
				return nil, err
			}
			all = append(all, info)
		}
		return all, nil
	})
}

// First returns the first secret of a list, or nil.
func First(ctx context.Context, c *client.Client, o client.ListOptions) (*hexrv1.SecretInfo, error) {
	o.PageSize = 1
	return Patiently(ctx, func() (*hexrv1.SecretInfo, error) {
		for s, err := range c.List(ctx, o) {
			return s, err
		}
		return nil, nil
	})
}

// Get reads a secret's current version.
func Get(ctx context.Context, c *client.Client, path string) (client.Secret, error) {
	return Patiently(ctx, func() (client.Secret, error) { return c.Get(ctx, path) })
}

// GetAll returns a result for each path, in order.
func GetAll(ctx context.Context, c *client.Client, paths []string) ([]client.Result, error) {
	var all []client.Result
	for batch := range slices.Chunk(paths, batchSize) {
		results, err := Patiently(ctx, func() ([]client.Result, error) { return c.BatchGet(ctx, batch, "") })
		if err != nil {
			return nil, err
		}
		for _, r := range results {
			if Reason(r.Err) == "BATCH_TOO_LARGE" {
				r.Secret, r.Err = Get(ctx, c, r.Path)
			}
			all = append(all, r)
		}
	}
	if len(paths) < batchSize {
		return all, nil
	}
	// A node makes the next call wait for the cost of a batch. That must not be the program's first call.
	_, err := WhoAmI(ctx, c)
	return all, err
}
