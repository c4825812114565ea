package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// The API's own refusals. Package refusal has those that nodes also make to each other.
var (
	errUnauthenticated = refusal.New(codes.Unauthenticated, "NO_IDENTITY",
		"a valid SVID is required: is yours missing, expired, or of a CA that the nodes don't trust? "+
			"Those of another trust domain count once an identity rule names it (`hexrd identity add`)")
	errExpired        = refusal.New(codes.Unauthenticated, "SVID_EXPIRED", "the SVID has expired: call again with a renewed one")
	errUnknownMethod  = refusal.New(codes.Unimplemented, "UNKNOWN_METHOD", "this node does not know the method")
	errSessionMessage = invalid("a session takes messages of up to 32 KiB: make larger calls over gRPC or HTTP")
	errNotACall       = invalid("the session takes messages of type hexr.v1.Call, each after its length: this is none")
	errNotARequest    = invalid("request: it is not a message of the method's type, or has too many elements")
	errUnknownField   = invalid("the request has a field that this node does not know: upgrade the node, or leave the field out")
	errCallID         = invalid("id: it is 0, or the session has an unanswered call with the same one: count up from 1")
	errInternal       = refusal.New(codes.Internal, "INTERNAL", "the node failed to answer; its log has more")
	errCorrupt        = refusal.New(codes.Internal, "CORRUPT", "the stored data does not decrypt; an operator must look at the node's log")
	errNotSent        = refusal.New(codes.Unavailable, "VALUE_NOT_SENT", "too many large values were read at once, and this one was left out: try again")
	errConfiguration  = refusal.New(codes.Unavailable, "CONFIGURATION_NOT_CHANGED",
		"the change is in the log, but raft did not carry it out in time: try again")
	errWaiting = refusal.NoLeader.With(
		"this node belongs to no cluster yet, nothing was applied: try another node; `hexrd status` says what this one waits for")
	errNoKey = refusal.New(codes.Unavailable, "KEY_MISSING",
		"this node lacks a key of the keyring and is getting it from the others: try another node")
	errLeaderMakesNoBackup = refusal.New(codes.Unavailable, "LEADS",
		"this node leads, and others make backups: name all nodes in --addr or HEXR_ADDR")
	errSlowConsumer = refusal.New(codes.ResourceExhausted, "SLOW_CONSUMER",
		"the stream ended, because its client did not read the events in time: go on after the last one that you saw")
	errIdentityChanged = refusal.New(codes.Unavailable, "IDENTITY_CHANGED",
		"an operator changed what this identity is taken for: try again, as what it is now")
	errRowsRemoved = refusal.New(codes.NotFound, "ROWS_REMOVED",
		"the nodes removed these audit rows, since an archive has them: read them there, as with `hexrd audit query --archive PLACE`")
	errDenied = refusal.New(codes.PermissionDenied, "DENIED", "this identity may not do that there: check the scope and its tenant, or whose audit rows it asks for. "+
		"An agent also hears this where only another of its processes has the secret, and when a process other than main destroys one of the agent's")
	errBlocked = refusal.New(codes.PermissionDenied, "BLOCKED", "this identity is blocked: ask an operator")

	errNotFound = refusal.New(codes.NotFound, "NOT_FOUND", "this identity sees no such secret or version: `hexrd list` shows the paths")
	errQuota    = refusal.New(codes.ResourceExhausted, "QUOTA", "the agent's or the tenant's quota is used up: destroy what is not needed, or ask an operator. "+
		"Old versions count, and so does what other processes put, and what only `hexrd list --deleted` shows")
	errConflict = refusal.New(codes.Aborted, "VERSION_CONFLICT", "the present state is not the expected one: read it again, then decide")
)

func invalid(message string) *refusal.Error { return refusal.Invalid(message) }

// refusalOf returns what to answer after an error. If the error is or wraps a refusal, the caller gets
// that unchanged. The text of other errors stays in the node.
func refusalOf(err error) *refusal.Error {
	var f *refusal.Error
	switch {
	case errors.As(err, &f):
		return f
	case errors.Is(err, audit.ErrRemoved):
		return errRowsRemoved
	case errors.Is(err, context.DeadlineExceeded):
		return refusal.New(codes.DeadlineExceeded, "DEADLINE", "there was no answer in time: try again with the same request id")
	case errors.Is(err, context.Canceled):
		return refusal.New(codes.Canceled, "CANCELED", "the caller gave up")
	}
	return errInternal
}

// grpcError converts a refusal to a gRPC status with google.rpc.ErrorInfo.
func grpcError(f *refusal.Error, requestID string) error {
	st := status.New(f.Code, f.Message)
	info := &errdetails.ErrorInfo{Reason: f.Reason, Domain: "hexr"}
	if requestID != "" {
		info.Metadata = map[string]string{"request_id": requestID}
	}
	if with, err := st.WithDetails(info); err == nil {
		st = with
	}
	return st.Err()
}

// errorMessage converts a refusal to the message that batches, sessions and HTTP answer with.
func errorMessage(f *refusal.Error, requestID string) *hexrv1.Error {
	return &hexrv1.Error{Code: code.Code(f.Code).String(), Reason: f.Reason, Message: f.Message, RequestId: requestID}
}

// reasonStatus has the HTTP status of reasons for which that of their code would say too little.
var reasonStatus = map[string]int{
	"METHOD_NOT_ALLOWED": http.StatusMethodNotAllowed,
	"BODY_TOO_LARGE":     http.StatusRequestEntityTooLarge,
	"VALUE_TOO_LARGE":    http.StatusRequestEntityTooLarge,
	"DISK_LOW":           http.StatusInsufficientStorage,
}

// httpStatus returns the HTTP status of a refusal.
func httpStatus(f *refusal.Error) int {
	if s := reasonStatus[f.Reason]; s != 0 {
		return s
	}
	switch f.Code {
	case codes.InvalidArgument:
		return http.StatusBadRequest
	case codes.Unauthenticated:
		return http.StatusUnauthorized
	case codes.PermissionDenied:
		return http.StatusForbidden
	case codes.NotFound, codes.Unimplemented:
		return http.StatusNotFound
	case codes.Aborted:
		return http.StatusConflict
	case codes.FailedPrecondition:
		return http.StatusPreconditionFailed
	case codes.ResourceExhausted:
		return http.StatusTooManyRequests
	case codes.Unavailable:
		return http.StatusServiceUnavailable
	case codes.DeadlineExceeded:
		return http.StatusGatewayTimeout
	case codes.Canceled:
		return 499 // the client closed the request; nobody reads it
	}
	return http.StatusInternalServerError
}

// wrongClass says who may do what this caller may not.
func wrongClass(caller fsm.Class, may []fsm.Class) error {
	var names []string
	for _, c := range may {
		names = append(names, nameClass(c))
	}
	return refusal.New(codes.PermissionDenied, "WRONG_CLASS", fmt.Sprintf("not for the class %s, but for %s", nameClass(caller), strings.Join(names, ", ")))
}

func nameClass(c fsm.Class) string {
	if c == fsm.ClassTenantAuditor {
		return "auditor of one tenant"
	}
	return c.String()
}
