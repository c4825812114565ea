package api

import (
	"context"
	"crypto/x509"
	"io"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// Backend is the node behind the API. If an error of it is or wraps a *refusal.Error, the caller gets
// that unchanged.
type Backend interface {
	// Do puts accesses through the log. It returns a result for each, and their raft index. Results that come with an
	// error hold only the sizes of values that the leader has read.
	Do(ctx context.Context, accesses []*fsmpb.Access) ([]*fsmpb.Result, uint64, error)
	// Store is nil as long as the node belongs to no cluster.
	Store() Store
	Keys() *seal.Keyring
	NodeID() string

	// Init begins a cluster on this node: the operator's access is the first in its log. If the
	// node has a cluster already, the result is what its rules decide.
	Init(ctx context.Context, a *fsmpb.Access) (*fsmpb.Result, error)
	// Status needs no quorum.
	Status() *hexrv1.StatusResponse
	// Healthy says whether the node serves callers, and if not, why. Callers without an identity see the
	// reason, so it may name nodes and their addresses, but nothing else.
	Healthy() (ok bool, why string)
}

// AuditBackend is what the Audit service needs beyond the store: the other members, and keys.
type AuditBackend interface {
	// VerifyHeader returns what an auditor needs to verify the rows in [first, size). It includes every member's root at size and
	// at each of the earlier sizes.
	VerifyHeader(ctx context.Context, first, size uint64, earlier []uint64) (*hexrv1.VerifyHeader, error)
	// Checkpoint has a majority sign the audit tree as this node has it now. If prove names a row, the response has its inclusion
	// proof, against the witnessed checkpoint if that covers the row.
	Checkpoint(ctx context.Context, prove *uint64) (*hexrv1.CheckpointResponse, error)
	// CheckSigned verifies a checkpoint of this audit, and returns its size. CheckWitnessed also wants the witnesses' signatures.
	CheckSigned(signed []byte) (size uint64, err error)
	CheckWitnessed(signed []byte) (size uint64, err error)
}

// ClusterBackend is what the Cluster service needs beyond the log.
type ClusterBackend interface {
	// Members needs no quorum.
	Members(ctx context.Context) *hexrv1.MembersResponse
	// Backup writes a backup of this node's store, with a signed checkpoint of its audit.
	Backup(ctx context.Context, out io.Writer) error
	// KeyUses asks every member how much of its disk is still sealed with replaced storage keys, by
	// key id. The members under 0 did not answer.
	KeyUses(ctx context.Context) map[uint32][]*hexrv1.KeyUse
	// CheckRemoval asks the leader whether the cluster would survive the removal of a member now. It
	// returns how many members were removed before.
	CheckRemoval(ctx context.Context, id string) (removed uint64, err error)
	// RemoveMember and Transfer let raft carry out what the log has granted.
	RemoveMember(ctx context.Context, id string) error
	Transfer(ctx context.Context, id string) (leader string, err error)
}

// Store is what the API reads of the replicated state; package store has more of it.
type Store interface {
	State() *fsm.State
	Read(fn func(fsm.Rows) error) error
	QueryRows(ctx context.Context, q audit.Query) (audit.Page, error)
	Consistency(from, to uint64) (proof [][]byte, err error)
	WaitApplied(ctx context.Context, index uint64) error
	// Changed and RowsAdded return channels that are closed at the next change of the
	// cluster's own state, and at the next audit row.
	Changed() <-chan struct{}
	RowsAdded() <-chan struct{}
	// Watch wakes its caller after changes in scopes, until it is stopped.
	Watch(scopes []string) (woken <-chan struct{}, stop func())
}

// Peer is who is at the other end of a connection.
type Peer struct {
	ID       string // SPIFFE ID, verified; empty: nobody that presented a valid identity
	Kind     string // x509, jwt or vault
	NotAfter time.Time
	Addr     string
	// UserAgent is what the client calls itself. It decides only which reason a shed call gets.
	UserAgent string
	// IssuedAt is when the credential was issued, or the one that it derives from. It is zero if that is unknown.
	IssuedAt time.Time
	// Presented says that the connection has a certificate, verified or not.
	Presented bool
	// Rejected is the certificate of a peer without an ID, if it presented one.
	Rejected *x509.Certificate
	// Signers are the login keys and the OIDC issuer that the SVID depends on, if a node signed it.
	Signers []uint64
	// TokenDigest is the SHA-256 of a JWT-SVID.
	TokenDigest []byte
	// Close ends the connection.
	Close func()
	// CallSeen tells the connection that a gRPC call has reached the limits; it may be nil.
	CallSeen func()
	// CountAs makes the connection count towards the limit of a token's holder; it may be nil.
	CountAs func(id string)
	// AddCalls tells the connection that calls begin, or with a negative n that they end; it may be nil.
	AddCalls func(n int)
	// AddStreams says the same of those calls that are streams; it may be nil.
	AddStreams func(n int)
	// Written is how many bytes have left on the connection; nil: unread answers don't count.
	Written func() uint64
	// Admitted says whether the identity still holds; nil: for as long as the connection is open.
	Admitted func() bool
}

func (p Peer) addCalls(n int) {
	if p.AddCalls != nil {
		p.AddCalls(n)
	}
}

type peerKey struct{}

// WithPeer gives the requests of an HTTP connection their peer.
func WithPeer(ctx context.Context, p Peer) context.Context {
	return context.WithValue(ctx, peerKey{}, p)
}

func peerOf(ctx context.Context) Peer {
	p, _ := ctx.Value(peerKey{}).(Peer)
	return p
}
