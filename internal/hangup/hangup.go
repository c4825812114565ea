// Package hangup lets work outlast its caller, and still tells whether that caller has left.
package hangup

import (
	"context"
	"time"
)

// Outlast returns a context that has the caller's values, and ends only after the timeout or when it is canceled.
func Outlast(caller context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(detached{caller}, timeout)
}

// Left reports whether ctx has ended, or the caller that it outlasts has.
func Left(ctx context.Context) bool {
	if caller, ok := ctx.Value(callerKey{}).(context.Context); ok && caller.Err() != nil {
		return true
	}
	return ctx.Err() != nil
}

type callerKey struct{}

// detached is context.WithoutCancel and context.WithValue in one allocation, since every get makes one.
type detached struct{ caller context.Context }

func (detached) Deadline() (time.Time, bool) { return time.Time{}, false }
func (detached) Done() <-chan struct{}       { return nil }
func (detached) Err() error                  { return nil }

func (d detached) Value(key any) any {
	if key == (callerKey{}) {
		return d.caller
	}
	return d.caller.Value(key)
}
