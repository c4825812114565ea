// Package calls has the calls that several commands share. They wait while the caller is over its rate limit.
package calls

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	throttleBudget     = time.Minute
	firstThrottlePause = 20 * time.Millisecond
	maxThrottlePause   = time.Second
)

// Patiently makes a call, and retries it for up to a minute while the caller is over its limits or the cluster is overloaded.
// A node applies no call that it refuses for these reasons.
func Patiently[T any](ctx context.Context, call func() (T, error)) (T, error) {
	end := time.Now().Add(throttleBudget)
	for pause := firstThrottlePause; ; pause = min(2*pause, maxThrottlePause) {
		result, err := call()
		if !slices.Contains([]string{"RATE_LIMITED", "TOO_MANY_IN_FLIGHT", "SHEDDING"}, Reason(err)) || time.Now().After(end) {
			return result, err
		}
		if !sleep.For(ctx, pause) {
			return result, ctx.Err()
		}
	}
}

// Reason returns the reason of a node's refusal, or "" for any other error.
func Reason(err error) string {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return refused.Reason
	}
	return ""
}

// RehearsePut returns the error that a put would get, and stores nothing. It expects a version that no secret has, which the cluster
// compares after all checks except shadowing and quotas. The audit shows a put with a conflict.
func RehearsePut(ctx context.Context, c *client.Client, path string, value []byte, o client.PutOptions) error {
	o.Expected = new(uint64(math.MaxUint64))
	_, err := Patiently(ctx, func() (*hexrv1.PutResponse, error) { return c.Put(ctx, path, value, o) })
	if Reason(err) == "VERSION_CONFLICT" {
		return nil
	}
	return err
}
