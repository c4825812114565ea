package client

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
)

// mutate is call for a change. Its error says that nothing was applied only if that is true of every try.
func mutate[R any](ctx context.Context, c *Client, do func(context.Context, grpc.ClientConnInterface) (R, error)) (R, error) {
	uncertain := false
	resp, err := call(ctx, c, func(ctx context.Context, n grpc.ClientConnInterface) (R, error) {
		resp, err := do(ctx, n)
		uncertain = uncertain || mayBeApplied(err)
		return resp, err
	})
	if uncertain {
		err = staysUncertain(err)
	}
	return resp, err
}

// notApplied are the reasons of unavailable nodes that promise: nothing was applied.
var notApplied = []string{reasonUnreachable, reasonNoLeader, "OVERLOADED", "STOPPING", "STALE", reasonClosed}

// mayBeApplied reports whether the cluster may have applied a try that ended with err, or may yet
// apply it.
func mayBeApplied(err error) bool {
	if err == nil || errors.As(err, new(unreachable)) {
		return false
	}
	var e *Error
	if !errors.As(fromStatus(err), &e) {
		return true
	}
	switch e.Code {
	case codes.Unavailable:
		return !slices.Contains(notApplied, e.Reason)
	case codes.DeadlineExceeded, codes.Canceled:
		return true
	}
	return false
}

// The log decided a refusal with one of these codes or reasons, or every try would have got it. No other error tells whether an
// earlier try was applied.
var (
	finalCodes   = []codes.Code{codes.InvalidArgument, codes.NotFound, codes.Aborted, codes.FailedPrecondition, codes.Unimplemented}
	finalReasons = []string{"DENIED", "WRONG_CLASS", "QUOTA", "TOO_MANY_KEYS"}
)

// staysUncertain is the error of a change whose last try ended with err, after an earlier try that
// may have been applied.
func staysUncertain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	unknown := &Error{
		Code: codes.Unavailable, Reason: reasonUnknown,
		Message: "an earlier attempt may or may not have been applied; the last attempt failed with: " + err.Error(),
	}
	if e, ok := errors.AsType[*Error](err); ok {
		if mayBeApplied(e) || slices.Contains(finalCodes, e.Code) || slices.Contains(finalReasons, e.Reason) {
			return err
		}
		unknown.RequestID = e.RequestID
	}
	return unknown
}
