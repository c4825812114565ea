// Package refusal is how a node says no. A refusal is made once, where something is
// refused, and reaches the caller as it is, also through the nodes on the way: none of
// them puts it into words of its own.
package refusal

import "google.golang.org/grpc/codes"

// Error is an answer that is no result. The refusals of this package, except for UnknownOutcome, say that nothing was applied.
// The API adds two that don't: DEADLINE and CONFIGURATION_NOT_CHANGED.
type Error struct {
	Code    codes.Code
	Reason  string // for programs; two refusals of one reason are the same to errors.Is
	Message string // for people: what to do next. It holds no value. The API's may name the caller, so a node doesn't log those

	// LeaderID and LeaderAddress say who leads, if that is known: of NoLeader alone, and
	// for other nodes.
	LeaderID, LeaderAddress string
}

// New makes a refusal of a reason that is not in this package.
func New(code codes.Code, reason, message string) *Error {
	return &Error{Code: code, Reason: reason, Message: message}
}

// Invalid refuses a request that says something wrong.
func Invalid(message string) *Error { return New(codes.InvalidArgument, "INVALID_ARGUMENT", message) }

func (e *Error) Error() string { return e.Message }

// Is reports whether the other is a refusal for the same reason.
func (e *Error) Is(other error) bool {
	o, ok := other.(*Error)
	return ok && o.Reason == e.Reason
}

// What any access may be refused with.
var (
	NoLeader = New(codes.Unavailable, "NO_LEADER",
		"no leader is available, and nothing was applied: retry, or try another node. If this persists, run `hexrd status`")
	Overloaded = New(codes.Unavailable, "OVERLOADED", "the node is overloaded, and nothing was applied: retry later")
	Stopping   = New(codes.Unavailable, "STOPPING", "the node is shutting down, and nothing was applied: try another node")
	// UpgradeNeeded refuses a call that needs a higher feature level than the cluster's, and a node that is too old for it.
	UpgradeNeeded = New(codes.FailedPrecondition, "UPGRADE_NEEDED", "the cluster's feature level is too low")
	// UnknownOutcome of an access is never turned into another refusal, and no node proposes that access again: the caller may,
	// with the same request id.
	UnknownOutcome = New(codes.Unavailable, "OUTCOME_UNKNOWN",
		"the request may or may not have been applied: retry with the same request id")
)

// What nodes refuse each other.
var (
	NotReached   = New(codes.Unavailable, "NOT_REACHED", "the node is unreachable")
	NotYet       = New(codes.Unavailable, "NOT_YET", "the node is not ready for this request yet")
	NoCluster    = New(codes.Unavailable, "NO_CLUSTER", "the node is not a member of a cluster yet")
	WrongCluster = New(codes.FailedPrecondition, "WRONG_CLUSTER", "the node belongs to another cluster")
	// NewerEpoch is of a node whose cluster was recovered from a lost quorum without the one that
	// calls. OtherEpoch is of one that was left behind itself, or was recovered apart from it.
	NewerEpoch = New(codes.FailedPrecondition, "NEWER_EPOCH", "the cluster was recovered without the calling node")
	OtherEpoch = New(codes.FailedPrecondition, "OTHER_EPOCH", "the calling node belongs to another recovery epoch of this cluster")
	NotMember  = New(codes.FailedPrecondition, "NOT_MEMBER", "the calling node is not a member of the cluster")
	// OtherCopy stops the calling node, which prints the message.
	OtherCopy = New(codes.FailedPrecondition, "OTHER_COPY", "a copy of this node's disk has taken its place at another address, so this one must not "+
		"vote: keep it stopped. If that copy is lost, move this data directory away, and start the node with a token of `hexrd token create NODE-ID --replace`")
	// InvalidProposal is of a node with a bug, or with another version.
	InvalidProposal = New(codes.Internal, "INVALID_PROPOSAL", "the leader rejected this node's proposal")
	// Denied is what the log has decided against a node.
	Denied = New(codes.PermissionDenied, "DENIED", "the cluster denied this node's request")
)

// NotLeader is NoLeader of a node that follows another one; both may be empty.
func NotLeader(leaderID, leaderAddress string) *Error {
	e := *NoLeader
	e.LeaderID, e.LeaderAddress = leaderID, leaderAddress
	return &e
}

// With is the same refusal with a message that says more.
func (e *Error) With(message string) *Error {
	more := *e
	more.Message = message
	return &more
}

// Final reports a refusal that the same request would get again.
func (e *Error) Final() bool { return e.Code != codes.Unavailable }
