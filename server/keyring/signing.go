package keyring

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"log/slog"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/store"
)

var errNoMajority = refusal.New(codes.Unavailable, "NO_MAJORITY",
	"a majority of members did not sign: check `hexrd members` for unreachable or lagging nodes, then retry")

// Signing makes checkpoints of the audit: the size and the root of its tree. More than half of the members sign
// one, each with its own key, before the log's key signs it.
type Signing struct {
	NodeID   string
	Keys     *Keys
	AuditKey ed25519.PrivateKey
	Store    *store.Store
	Peers    Peers
	Logger   *slog.Logger
}

// Sign gives this node's signature of a checkpoint, if its own tree had that root at that size. It waits until the
// node has applied the log entry that the request names.
func (s Signing) Sign(ctx context.Context, req *clusterpb.SignRequest) ([]byte, error) {
	if err := s.Store.WaitApplied(ctx, req.GetRaftIndex()); err != nil {
		return nil, refusal.NotYet.With("the node is behind")
	}
	if req.GetSize() > s.Store.State().Size {
		return nil, refusal.Denied.With("this node's audit tree has fewer rows after that entry")
	}
	c, err := s.checkpointOf(req.GetSize())
	if err != nil {
		return nil, fmt.Errorf("sign checkpoint: %w", err)
	}
	if string(c.Root[:]) != string(req.GetRoot()) {
		s.Logger.Error("a member asked this node to sign a checkpoint that does not match its audit tree; run `hexrd audit verify`")
		return nil, refusal.Denied.With("this node's audit tree does not match the checkpoint")
	}
	return c.Sign(s.NodeID, s.AuditKey)
}

// checkpointOf is this node's tree at a size, not signed yet.
func (s Signing) checkpointOf(size uint64) (audit.Checkpoint, error) {
	root, err := s.Store.Root(size)
	return audit.Checkpoint{Cluster: s.Store.State().ClusterID, Size: size, Root: root}, err
}

// SignedCheckpoint is a note that a majority of the members has signed, and then the log.
type SignedCheckpoint struct {
	Note    []byte
	Signers []string // node IDs
	Members int
}

// LogKey is the public key that verifies checkpoints.
func (s Signing) LogKey() (string, error) {
	return audit.LogKey(s.Store.State().ClusterID, s.Keys.Ring().LogKey().Public().(ed25519.PublicKey))
}

// Checkpoint asks all members to sign the tree of a state that this node has reached. It fails unless more than half of
// the members sign.
func (s Signing) Checkpoint(ctx context.Context, st *fsm.State) (SignedCheckpoint, error) {
	c, err := s.checkpointOf(st.Size)
	if err != nil {
		return SignedCheckpoint{}, err
	}
	keys := AuditKeys(st.EveryJoin(), st.Size)
	signed := SignedCheckpoint{Members: len(keys)}
	if signed.Note, signed.Signers, err = c.Publish(s.signatures(ctx, st.Index, c), keys, s.Keys.Ring().LogKey()); err != nil {
		return SignedCheckpoint{}, fmt.Errorf("%w: %w", errNoMajority, err)
	}
	return signed, nil
}

func (s Signing) signatures(ctx context.Context, index uint64, c audit.Checkpoint) (notes [][]byte) {
	req := &clusterpb.SignRequest{RaftIndex: index, Size: c.Size, Root: c.Root[:]}
	for _, a := range cluster.AskAll(ctx, s.Store.State().Configuration.GetServers(), func(ctx context.Context, srv *fsmpb.Server) ([]byte, error) {
		if srv.GetId() == s.NodeID {
			return s.Sign(ctx, req)
		}
		return s.Peers.Sign(ctx, srv.GetId(), srv.GetAddress(), req)
	}) {
		if a.Err == nil {
			notes = append(notes, a.Value)
		}
	}
	return notes
}

// AuditKeys is the public keys of those who were members when the tree had that size.
func AuditKeys(members []*fsmpb.Member, size uint64) map[string]ed25519.PublicKey {
	keys := map[string]ed25519.PublicKey{}
	for _, m := range members {
		if fsm.WasMember(m, size) {
			keys[m.GetId()] = m.GetAuditKey()
		}
	}
	return keys
}
