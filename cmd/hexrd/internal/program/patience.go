package program

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	rateLimitPause  = 200 * time.Millisecond
	rateLimitBudget = 2 * time.Minute // at the lowest rate that a cluster can set, a batch needs 100 s
	batchSize       = 100             // paths in one call
)

// Patiently repeats a call while the caller's rate limit refuses it. An agent can have more variables than its burst allows.
func Patiently[R any](ctx context.Context, call func() (R, error)) (R, error) {
	for begin := time.Now(); ; {
		result, err := call()
		refusal, refused := errors.AsType[*client.Error](err)
		if !refused || refusal.Reason != "RATE_LIMITED" || time.Since(begin) > rateLimitBudget || !sleep.For(ctx, rateLimitPause) {
			return result, err
		}
	}
}

// getAll is a BatchGet that waits for the rate limit. It repeats only the refused batch, or it would never get past the burst.
func getAll(ctx context.Context, c *client.Client, paths []string) ([]client.Result, error) {
	var all []client.Result
	for batch := range slices.Chunk(paths, batchSize) {
		results, err := Patiently(ctx, func() ([]client.Result, error) { return c.BatchGet(ctx, batch, "") })
		if err != nil {
			return nil, err
		}
		all = append(all, results...)
	}
	return all, nil
}
