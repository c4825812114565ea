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
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// The API's own refusals. Package refusal has those that nodes also make to each other.
var (
	errUnauthenticated = refusal.New(codes.Unauthenticated, "NO_IDENTITY",
		"a valid SVID is required: is yours missing, expired, or of a CA that the nodes don't trust? "+
			"Those of another trust domain count once an identity rule names it (`hexrd identity add`)")
	errExpired        = refusal.New(codes.Unauthenticated, "SVID_EXPIRED", "the SVID has expired: call again with a renewed one")
	errWrongClass     = refusal.New(codes.PermissionDenied, "WRONG_CLASS", "this kind of identity may not do that: `hexrd whoami` shows its class, and docs/identities.md what each class may do")
	errUnknownMethod  = refusal.New(codes.Unimplemented, "UNKNOWN_METHOD", "this node does not know the method")
	errSessionMessage = invalid("a session takes messages of up to 32 KiB: make larger calls over gRPC or HTTP")
	errNotACall       = invalid("the session takes messages of type hexr.v1.Call, each after its length: this is none")
	errCallID         = invalid("id: it is 0, or the session has an unanswered call with the same one: count up from 1")
	errInternal       = refusal.New(codes.Internal, "INTERNAL", "the node failed to answer; its log has more")
	errCorrupt        = refusal.New(codes.Internal, "CORRUPT", "the stored data does not decrypt; an operator must look at the node's log")
	errNotSent        = refusal.New(codes.Unavailable, "VALUE_NOT_SENT", "too many large values were read at once, and this one was left out: try again")
	errConfiguration  = refusal.New(codes.Unavailable, "CONFIGURATION_NOT_CHANGED",
		"the change is in the log, but raft did not carry it out in time: try again")
	errMembersChanged = refusal.New(codes.FailedPrecondition, "MEMBERS_CHANGED",
		"another member was removed at the same time, nothing was changed: see `hexrd members`, then try again")
	errNoCluster = refusal.New(codes.Unavailable, "NO_LEADER",
		"this node belongs to no cluster yet, nothing was applied: try another node; `hexrd status` says what this one waits for")
	errHasCluster = refusal.New(codes.FailedPrecondition, "HAS_CLUSTER",
		"this node belongs to a cluster, nothing was changed: `hexrd status` shows it; only a node with an empty data directory can begin one")
	errNoKey = refusal.New(codes.Unavailable, "KEY_MISSING",
		"this node lacks a key of the keyring and is getting it from the others: try another node")
	errKeyRotation = refusal.New(codes.FailedPrecondition, "ROTATION_PENDING",
		"a rotation of this kind is under way: `hexrd keys status` shows which members it waits for")
	errLeaderMakesNoBackup = refusal.New(codes.Unavailable, "LEADS",
		"this node leads, and others make backups: name all nodes in --addr or HEXR_ADDR")
	errKeyNotReady = refusal.New(codes.FailedPrecondition, "KEY_NOT_READY",
		"only a pending signing key that all members hold can replace the one before it: see `hexrd keys status`")
	errTooManyKeys  = refusal.New(codes.ResourceExhausted, "TOO_MANY_KEYS", "the cluster has had as many keys as it can keep")
	errSlowConsumer = refusal.New(codes.ResourceExhausted, "SLOW_CONSUMER",
		"the stream ended, because its client did not read the events in time: go on after the last one that you saw")
	errRotationUnderWay = refusal.New(codes.FailedPrecondition, "ROTATION_UNDER_WAY",
		"another rotator is at work on this secret: wait for its new version, or for its lease to end")
	errRotationLost = refusal.New(codes.FailedPrecondition, "ROTATION_LOST",
		"this rotation is over, or another rotator took it over: begin again")
	errIdentityChanged = refusal.New(codes.Unavailable, "IDENTITY_CHANGED",
		"an operator changed what this identity is taken for: try again, as what it is now")
	errRowsRemoved = refusal.New(codes.NotFound, "ROWS_REMOVED",
		"the nodes removed these audit rows, since an archive has them: read them there, as with `hexrd audit query --archive PLACE`")
	errOldCheckpoint = refusal.New(codes.FailedPrecondition, "OLD_CHECKPOINT",
		"the nodes have a newer checkpoint that witnesses signed: take a new one to them")
	errDenied  = refusal.New(codes.PermissionDenied, "DENIED", "this identity may not do that there: check the scope. An agent also hears this where only another of its processes has the secret")
	errBlocked = refusal.New(codes.PermissionDenied, "BLOCKED", "this identity is blocked: ask an operator")

	errNotFound = refusal.New(codes.NotFound, "NOT_FOUND", "nothing that this identity can see has that name: check path, scope and version. A change looks only in the scope that it names, by default the agent's. "+
		"A deleted secret hides those of broader scopes until it is destroyed")
	errConflict = refusal.New(codes.FailedPrecondition, "VERSION_CONFLICT", "the present state is not the expected one: read it again, then decide")
)

func invalid(message string) *refusal.Error { return refusal.Invalid(message) }

// outcomeRefusals are the answers to what the log decided, other than granted and replayed.
var outcomeRefusals = map[fsmpb.Outcome]*refusal.Error{
	fsmpb.Outcome_OUTCOME_DENIED:    errDenied,
	fsmpb.Outcome_OUTCOME_CANARY:    errDenied, // agents don't learn that it was one
	fsmpb.Outcome_OUTCOME_NOT_FOUND: errNotFound,
	fsmpb.Outcome_OUTCOME_CONFLICT:  errConflict,
	fsmpb.Outcome_OUTCOME_SHADOWED: refusal.New(codes.FailedPrecondition, "SHADOWED",
		"another secret of this path would be read instead, which a provisioner put or which is in the process's own scope. "+
			"One that was deleted counts, too: use another path, or destroy that secret"),
	fsmpb.Outcome_OUTCOME_EXPIRED: errExpired,
	fsmpb.Outcome_OUTCOME_BLOCKED: errBlocked,
	fsmpb.Outcome_OUTCOME_QUOTA: refusal.New(codes.ResourceExhausted, "QUOTA",
		"the agent's or the tenant's quota is used up: destroy what is not needed, or ask an operator"),
	fsmpb.Outcome_OUTCOME_MISMATCH: refusal.New(codes.InvalidArgument, "REQUEST_ID_REUSED",
		"this request id was used for another request: make a new one for each"),
	fsmpb.Outcome_OUTCOME_GONE: refusal.New(codes.FailedPrecondition, "DESTROYED",
		"it was destroyed and can't come back: put it again"),
	fsmpb.Outcome_OUTCOME_STALE: refusal.New(codes.Unavailable, "STALE",
		"the request was held up for too long and was not applied: try again"),
	fsmpb.Outcome_OUTCOME_NO_SPACE: refusal.New(codes.ResourceExhausted, "DISK_LOW",
		"the disks of the cluster are nearly full, nothing was applied: destroy what is not needed, and tell an operator"),
	fsmpb.Outcome_OUTCOME_BROKERED: refusal.New(codes.PermissionDenied, "BROKERED",
		"only a broker may use this secret: give the service's client no key, and it takes the placeholder that `hexrd run` sets "+
			"(for a service of your own, with --proxy --env NAME=PATH)"),
	fsmpb.Outcome_OUTCOME_UNBOUND: refusal.New(codes.PermissionDenied, "UNBOUND",
		"no broker may send this secret with that request: `hexrd describe` shows for which hosts, paths and methods it is. A path with `..`, `//`, `;` or `%25` fits none"),
	fsmpb.Outcome_OUTCOME_CLOUD_ROLE: refusal.New(codes.FailedPrecondition, "CLOUD_ROLE",
		"this is a cloud role, which has no value: ask for a token (`hexrd cloud token`), or run the program with `hexrd run --cloud`"),
	fsmpb.Outcome_OUTCOME_NO_CLOUD_ROLE: refusal.New(codes.FailedPrecondition, "NO_CLOUD_ROLE",
		"this secret is no cloud role: read its value, or have a provisioner put a role there (`hexrd cloud put`)"),
	fsmpb.Outcome_OUTCOME_NO_ISSUER: refusal.New(codes.FailedPrecondition, "NO_ISSUER",
		"the cluster can't sign tokens yet: an operator sets its URL (`hexrd settings set issuer`) and makes a key (`hexrd keys rotate signing`)"),
	fsmpb.Outcome_OUTCOME_LONG_SUBJECT: refusal.New(codes.FailedPrecondition, "SUBJECT_TOO_LONG",
		"clouds take SPIFFE IDs of up to 255 bytes, and this one is longer: use shorter names for tenant, agent or process"),
	fsmpb.Outcome_OUTCOME_INVALID: invalid("the cluster refused the request: check sizes, and name a scope where the identity is no agent"),
}

// reasonRefusals come before outcomeRefusals, where the log has given a reason.
var reasonRefusals = map[fsmpb.Reason]*refusal.Error{
	fsmpb.Reason_REASON_PROVISIONERS_ONLY: errNotProvisioner,
	fsmpb.Reason_REASON_PROVISIONED: errDenied.With("a provisioner put this secret, and only a provisioner changes it. In a dev cluster, " +
		"`hexrd run --import` replaces it, and `hexrd dev exec /hexr/provisioner/TENANT/ann --` runs a command as one"),
	fsmpb.Reason_REASON_REQUEST_NOT_OPEN:  errNotOpen,
	fsmpb.Reason_REASON_APPROVAL_REPLACES: errConflict.With("the secret exists by now, and an approval replaces none: deny the request, or delete the secret first"),
	fsmpb.Reason_REASON_UNSENDABLE:        errUnsendable,
	fsmpb.Reason_REASON_LOSES_BINDING: refusal.New(codes.PermissionDenied, "BROKERED",
		"an agent wrote this secret at the path of a brokered one, and could read what a rotation stores: use `hexrd put`, which keeps it brokered"),
}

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
	"DESTROYED":          http.StatusConflict,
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
	return errWrongClass.With(fmt.Sprintf("not for the class %s, but for %s", nameClass(caller), strings.Join(names, ", ")))
}

func nameClass(c fsm.Class) string {
	if c == fsm.ClassTenantAuditor {
		return "auditor of one tenant"
	}
	return c.String()
}
