package membership

import (
	"context"
	"crypto/ed25519"
	"errors"
	"log/slog"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/seal"
)

// retryPause is how long a node waits before it asks others again.
const retryPause = 500 * time.Millisecond

// Local is what a node knows of itself before it belongs to a cluster.
type Local struct {
	NodeID   string
	Address  string            // where other nodes reach this one
	AuditKey ed25519.PublicKey // verifies this node's signatures of checkpoints, and that its disk is the member's
	Moves    cluster.Moves     // of its disk
	Process  string            // random at each start
	DataDir  string
	Peers    Peers
	Logger   *slog.Logger
}

// Config is what a member of a cluster has: a replica, and ways to put accesses through its log.
type Config struct {
	Local
	Store   Store
	Replica Replica
	// Record puts an access through the log in the name of a node. It returns refusal.Denied
	// where the rules refuse it.
	Record func(ctx context.Context, nodeID string, a *fsmpb.Access) error
}

// Peers asks other nodes (*cluster.Peers). Without an ID any node at the address may answer.
type Peers interface {
	Status(ctx context.Context, id, addr string) (*clusterpb.StatusResponse, error)
	Join(ctx context.Context, addr string, req *clusterpb.JoinRequest) (*clusterpb.JoinResponse, error)
	Enter(ctx context.Context, id, addr string, req *clusterpb.EnterRequest) error
	Change(ctx context.Context, id, addr string, req *clusterpb.ChangeRequest) error
	CheckRemoval(ctx context.Context, id, addr, nodeID string) (removed uint64, err error)
}

// Store is what the log has decided, as far as this node has applied it (*store.Store).
type Store interface {
	State() *fsm.State
	Changed() <-chan struct{}
}

// Replica is this node's part in raft (*node.Node).
type Replica interface {
	Started() <-chan struct{}
	Leader() (id, addr string)
	Leads() bool
	Report() *clusterpb.StatusResponse
	Servers() []*fsmpb.Server
	CatchUp(context.Context) error
	AddNonvoter(ctx context.Context, id, addr string) error
	UpdateAddress(ctx context.Context, id, addr string) error
	RemoveServer(ctx context.Context, id string) error
	Transfer(ctx context.Context, id string) error
	Epoch() *fsmpb.Epoch
	MovedAt(auditKey []byte) int64
}

// FirstMember completes the access that begins a cluster: this node is its first member, and
// its keys are the first.
func (c Local) FirstMember(a *fsmpb.Access, ring *seal.Keyring) {
	b := a.GetBootstrap()
	b.Member = &fsmpb.Member{Id: c.NodeID, Address: c.Address, AuditKey: c.AuditKey}
	b.Keys = fsm.KeyReports(ring)
}

// isFinal reports a refusal that the same request would get again.
func isFinal(err error) bool {
	var refused *refusal.Error
	return errors.As(err, &refused) && refused.Final()
}

// MembersOf is raft's configuration as nodes tell it each other.
func MembersOf(st *fsm.State) []*clusterpb.Member {
	var members []*clusterpb.Member
	for _, srv := range st.Configuration.GetServers() {
		m := st.Member(srv.GetId())
		members = append(members, &clusterpb.Member{
			Id: srv.GetId(), Address: srv.GetAddress(), Voter: srv.GetVoter(), AuditKey: m.GetAuditKey(), JoinedRow: m.GetJoinedRow(),
		})
	}
	return members
}
