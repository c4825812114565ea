package api

import (
	"context"
	"errors"
	"net/http"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// The API's own refusals. Package refusal has those that nodes also make to each other.
var (
	errUnauthenticated = refusal.New(codes.Unauthenticated, "NO_IDENTITY",
		"a valid SVID is required: check that yours is present, has not expired, allows clientAuth, and was issued by a CA that the nodes trust. "+
			"An SVID from another trust domain also needs an identity rule (`hexrd identity add`)")
	errExpired        = refusal.New(codes.Unauthenticated, "SVID_EXPIRED", "the SVID has expired: renew it and retry")
	errUnknownMethod  = refusal.New(codes.Unimplemented, "UNKNOWN_METHOD", "this node does not support the method")
	errSessionMessage = invalid("session messages are limited to 32 KiB: make larger calls over gRPC or HTTP")
	errNotACall       = invalid("malformed session message: send a length-prefixed hexr.v1.Call")
	errNotARequest    = invalid("request: not a valid message for this method, or it has too many elements")
	errUnknownField   = invalid("the request has a field that this node does not know: upgrade the node, or leave the field out")
	errCallID         = invalid("id: must not be 0 or in use by a pending call in this session; count up from 1")
	errInternal       = refusal.New(codes.Internal, "INTERNAL", "internal error: see the node's log")
	errCorrupt        = refusal.New(codes.Internal, "CORRUPT", "the stored data cannot be decrypted: ask an operator to check the node's log")
	errNotSent        = refusal.New(codes.Unavailable, "VALUE_NOT_SENT", "this value was omitted because too many large values were read at once: retry the request")
	errConfiguration  = refusal.New(codes.Unavailable, "CONFIGURATION_NOT_CHANGED",
		"the membership change was recorded, but the raft configuration was not updated in time: retry the request")
	errWaiting = refusal.NoLeader.With(
		"this node is not a member of a cluster yet, and nothing was applied: try another node. `hexrd status` shows what this node is waiting for")
	errNoKey = refusal.New(codes.Unavailable, "KEY_MISSING",
		"this node is still fetching an encryption key from its peers: try another node")
	errLeaderMakesNoBackup = refusal.New(codes.Unavailable, "LEADS",
		"this node is the leader, and backups are taken from followers: list all nodes in --addr or HEXR_ADDR")
	errSlowConsumer = refusal.New(codes.ResourceExhausted, "SLOW_CONSUMER",
		"the stream was closed because the client read events too slowly: resume after the last event you received")
	errIdentityChanged = refusal.New(codes.Unavailable, "IDENTITY_CHANGED",
		"an operator changed this identity's mapping; retry the request")
	errClosed = refusal.New(codes.Unavailable, "CLOSED",
		"the cluster was restored or recovered, and is closed to agents, so nothing was applied: retry once an operator has run `hexrd open`")
	errRowsRemoved = refusal.New(codes.NotFound, "ROWS_REMOVED",
		"these audit rows were archived and removed from the nodes: read them with `hexrd audit query --archive PLACE`")
	errDenied  = refusal.New(codes.PermissionDenied, "DENIED", "permission denied: check the scope and its tenant against this identity (`hexrd whoami`)")
	errBlocked = refusal.New(codes.PermissionDenied, "BLOCKED", "this identity is blocked: ask an operator. "+
		"If its key was lost, it needs a new one, and `hexrd block --issued-before` must revoke the old one")
	// Released clients and brokers know what BLOCKED means, so revocations share that reason.
	errRevoked = errBlocked.With("an operator revoked this credential: use a newer one. " +
		"Replace a certificate from `hexrd cert` with `hexrd cert renew --new-key NAME`, and restart the program")
	errBrokerRevoked = errBlocked.With("an operator revoked the broker's credential: give the broker a newer one. " +
		"Replace a certificate from `hexrd cert` with `hexrd cert renew --new-key NAME`")

	errNotFound = refusal.New(codes.NotFound, "NOT_FOUND", "no such secret or version is visible to this identity: `hexrd list` shows the available paths, and `hexrd put PATH` stores a secret")
	errQuota    = refusal.New(codes.ResourceExhausted, "QUOTA", "the agent's or the tenant's quota is exceeded: destroy unused secrets, or ask an operator to raise it. "+
		"Old versions, other roles' secrets and deleted secrets (`hexrd list --deleted`) count too")
	errConflict = refusal.New(codes.Aborted, "VERSION_CONFLICT", "the current version or state is not the expected one: read it again before you retry")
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
		return refusal.New(codes.DeadlineExceeded, "DEADLINE", "the request timed out: retry with the same request id")
	case errors.Is(err, context.Canceled):
		return refusal.New(codes.Canceled, "CANCELED", "the caller canceled the request")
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
