package program

import (
	"context"
	"errors"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	throttleBudget     = time.Minute
	firstThrottlePause = 20 * time.Millisecond
	maxThrottlePause   = time.Second
)

// Patiently makes a call, and retries it for up to a minute while the caller is over its rate limit or has too many calls in
// flight. A node applies no call that it refuses for these reasons.
func Patiently[T any](ctx context.Context, call func() (T, error)) (T, error) {
	end := time.Now().Add(throttleBudget)
	for pause := firstThrottlePause; ; pause = min(2*pause, maxThrottlePause) {
		result, err := call()
		if why := refusalReason(err); why != "RATE_LIMITED" && why != "TOO_MANY_IN_FLIGHT" || time.Now().After(end) {
			return result, err
		}
		if !sleep.For(ctx, pause) {
			return result, ctx.Err()
		}
	}
}

// refusalReason returns the reason of a node's refusal, or "" for any other error.
func refusalReason(err error) string {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return refused.Reason
	}
	return ""
}
