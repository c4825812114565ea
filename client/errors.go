package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// What callers branch on, with errors.Is.
var (
	ErrNotFound = errors.New("not found")
	ErrDenied   = errors.New("denied")
	// ErrConflict: somebody else was first. Read the state again, then decide.
	ErrConflict = errors.New("conflict")
	// ErrPrecondition: the cluster's state does not allow the call. Reading again doesn't help: the message says what does.
	ErrPrecondition    = errors.New("precondition failed")
	ErrInvalid         = errors.New("invalid request")
	ErrUnauthenticated = errors.New("not authenticated")
	ErrThrottled       = errors.New("throttled")
	ErrUnavailable     = errors.New("unavailable")
)

// Error is a node's refusal, or the client's report that no node answered. It wraps a sentinel such as [ErrNotFound].
//
// A write may have been applied, or may still be, if it ended with [ErrUnavailable], [context.DeadlineExceeded],
// [context.Canceled] or the code Internal. The exceptions are the reasons NOT_REACHED, NO_LEADER, OVERLOADED, STOPPING, STALE and
// CLOSED. After those reasons, and after any other error, the write was not applied, and won't be.
type Error struct {
	Code      codes.Code
	Reason    string // stable, e.g. VERSION_CONFLICT
	Message   string // says what to do next
	RequestID string // hexadecimal, as in the audit
}

func (e *Error) Error() string {
	if e.Reason == "" {
		return e.Message
	}
	return fmt.Sprintf("%s (%s)", e.Message, e.Reason)
}

// Unwrap returns the sentinel above that callers branch on.
func (e *Error) Unwrap() error {
	switch e.Code {
	case codes.NotFound:
		return ErrNotFound
	case codes.PermissionDenied:
		return ErrDenied
	case codes.Aborted:
		return ErrConflict
	case codes.FailedPrecondition:
		return ErrPrecondition
	case codes.InvalidArgument:
		return ErrInvalid
	case codes.Unauthenticated:
		return ErrUnauthenticated
	case codes.ResourceExhausted:
		return ErrThrottled
	case codes.Unavailable:
		return ErrUnavailable
	case codes.DeadlineExceeded:
		return context.DeadlineExceeded
	case codes.Canceled:
		return context.Canceled
	}
	return nil
}

// fromMessage converts the errors of batches and sessions.
func fromMessage(e *hexrv1.Error) *Error {
	return &Error{Code: codeOf(e.GetCode()), Reason: e.GetReason(), Message: e.GetMessage(), RequestID: e.GetRequestId()}
}

// codeOf reads the name of a code, e.g. NOT_FOUND.
func codeOf(name string) codes.Code {
	var c codes.Code
	if c.UnmarshalJSON([]byte(`"`+name+`"`)) != nil {
		return codes.Unknown
	}
	return c
}

// fromStatus converts the errors of gRPC.
func fromStatus(err error) error {
	if err == nil {
		return nil
	}
	var u unreachable
	if errors.As(err, &u) {
		return &Error{Code: codes.Unavailable, Reason: reasonUnreachable, Message: "no node is reachable; last error: " + u.why}
	}
	st, ok := status.FromError(err)
	if !ok {
		return err
	}
	e := &Error{Code: st.Code(), Message: st.Message()}
	for _, d := range st.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.GetDomain() == "hexr" {
			e.Reason, e.RequestID = info.GetReason(), info.GetMetadata()["request_id"]
		}
	}
	switch {
	case e.Reason != "":
	case e.Code == codes.Unavailable:
		e.Message = "the connection to the node was lost" // grpc's text may quote an identity
	case e.Code == codes.DeadlineExceeded:
		e.Message = "no node responded in time: check the cluster with `hexrd status`"
	}
	return e
}

// retriable reports whether another try, maybe at another node, may succeed.
func retriable(err error) bool {
	var e *Error
	if !errors.As(err, &e) {
		return false
	}
	switch e.Code {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
		return true
	}
	return e.Reason == "SVID_EXPIRED" || e.Reason == reasonLoginEnded // the next connection has the renewed one
}

// isThrottled reports whether the caller was beyond a limit that frees itself, unlike a quota or a disk. A single call fails then,
// so that a broker can pass the refusal on. Logins, rotations and watches wait, since giving up would lose something.
func isThrottled(err error) bool {
	return slices.Contains([]string{"RATE_LIMITED", "TOO_MANY_IN_FLIGHT", "TOO_MANY_STREAMS", reasonShedding}, reasonOf(err))
}

// noQuorum reports whether the node knows no leader, or does not run.
func noQuorum(err error) bool {
	return reasonOf(err) == reasonNoLeader || reasonOf(err) == reasonUnreachable
}

// reasonOf is empty for nil, and for an error that is no refusal.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

// Reasons that the client acts on.
const (
	reasonNoLeader    = "NO_LEADER"
	reasonUnknownKey  = "UNKNOWN_ISSUER_KEY"
	reasonLoginEnded  = "LOGIN_ENDED"
	reasonClosed      = "CLOSED"          // to agents, until an operator opens the cluster
	reasonShedding    = "SHEDDING"        // the node is overloaded
	reasonUnreachable = "NOT_REACHED"     // the call was never sent
	reasonUnknown     = "OUTCOME_UNKNOWN" // the call may have been applied, or may yet be
)
