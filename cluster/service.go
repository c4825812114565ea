package cluster

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// Backend answers the calls of other nodes. For an error that is no *refusal.Error, the other
// node assumes that the outcome is unknown.
type Backend interface {
	Propose(ctx context.Context, from string, proposal []byte) ([]byte, error)
	Join(ctx context.Context, from Peer, req *clusterpb.JoinRequest) (*clusterpb.JoinResponse, error)
	Enter(ctx context.Context, from Peer, req *clusterpb.EnterRequest) error
	Status(from string) (*clusterpb.StatusResponse, error)
	Root(size uint64) ([]byte, error)
	Change(ctx context.Context, from string, req *clusterpb.ChangeRequest) error
	// CheckRemoval returns how many members were removed before.
	CheckRemoval(ctx context.Context, nodeID string) (removed uint64, err error)
	Key(ctx context.Context, from Peer, req *clusterpb.KeyRequest) ([]byte, error)
	KeyUse() ([]*clusterpb.StorageKeyUse, error)
	Sign(ctx context.Context, req *clusterpb.SignRequest) ([]byte, error)
	// CheckEpoch refuses nodes of other clusters, and of other epochs of this one.
	CheckEpoch(Epoch) error
	IsMember(Peer) bool
	Fenced(Peer) bool
}

// RegisterPeer serves the Peer service with the backend.
func RegisterPeer(r grpc.ServiceRegistrar, b Backend) {
	clusterpb.RegisterPeerServer(r, &service{backend: b})
}

type service struct {
	clusterpb.UnimplementedPeerServer
	backend Backend
}

// node returns the node that calls. Every method begins with it: other callers are refused.
func (s *service) node(ctx context.Context) (Peer, error) {
	p := Peer{}
	if c, ok := ConnFromContext(ctx); ok {
		p = c.Peer()
	}
	if p.ID == "" {
		return Peer{}, status.Error(codes.Unauthenticated, "a valid X.509-SVID is required")
	}
	if p.Node == "" || p.AuditKey == nil {
		return Peer{}, status.Error(codes.PermissionDenied, "only nodes that have introduced themselves can use this method")
	}
	return p, nil
}

// member is like node, but also checks that the caller is a member in this cluster's epoch. It runs on every call, because both can
// change while a connection is open.
func (s *service) member(ctx context.Context) (Peer, error) {
	p, err := s.node(ctx)
	if err != nil {
		return Peer{}, err
	}
	if err := s.backend.CheckEpoch(p.Epoch); err != nil {
		return p, err
	}
	switch {
	case s.backend.IsMember(p):
		return p, nil
	case s.backend.Fenced(p):
		return p, refusal.OtherCopy
	}
	return p, refusal.NotMember
}

func (s *service) Propose(ctx context.Context, req *clusterpb.ProposeRequest) (*clusterpb.ProposeResponse, error) {
	p, err := s.member(ctx)
	var reply []byte
	if err == nil {
		reply, err = s.backend.Propose(ctx, p.Node, req.GetProposal())
	}
	return &clusterpb.ProposeResponse{Reply: reply}, toStatus(err)
}

func (s *service) Join(ctx context.Context, req *clusterpb.JoinRequest) (*clusterpb.JoinResponse, error) {
	p, err := s.node(ctx)
	var resp *clusterpb.JoinResponse
	if err == nil {
		resp, err = s.backend.Join(ctx, p, req)
	}
	return resp, toStatus(err)
}

func (s *service) Enter(ctx context.Context, req *clusterpb.EnterRequest) (*clusterpb.EnterResponse, error) {
	p, err := s.node(ctx)
	if err == nil {
		err = s.backend.CheckEpoch(p.Epoch)
	}
	if err == nil {
		err = s.backend.Enter(ctx, p, req)
	}
	return &clusterpb.EnterResponse{}, toStatus(err)
}

func (s *service) Status(ctx context.Context, _ *clusterpb.StatusRequest) (*clusterpb.StatusResponse, error) {
	p, err := s.member(ctx)
	var resp *clusterpb.StatusResponse
	if err == nil {
		resp, err = s.backend.Status(p.Node)
	}
	return resp, toStatus(err)
}

func (s *service) Root(ctx context.Context, req *clusterpb.RootRequest) (*clusterpb.RootResponse, error) {
	_, err := s.member(ctx)
	var root []byte
	if err == nil {
		root, err = s.backend.Root(req.GetSize())
	}
	return &clusterpb.RootResponse{Root: root}, toStatus(err)
}

func (s *service) Change(ctx context.Context, req *clusterpb.ChangeRequest) (*clusterpb.ChangeResponse, error) {
	p, err := s.member(ctx)
	if err == nil {
		err = s.backend.Change(ctx, p.Node, req)
	}
	return &clusterpb.ChangeResponse{}, toStatus(err)
}

func (s *service) CheckRemoval(ctx context.Context, req *clusterpb.CheckRemovalRequest) (*clusterpb.CheckRemovalResponse, error) {
	_, err := s.member(ctx)
	var removed uint64
	if err == nil {
		removed, err = s.backend.CheckRemoval(ctx, req.GetNodeId())
	}
	return &clusterpb.CheckRemovalResponse{Removed: removed}, toStatus(err)
}

func (s *service) Key(ctx context.Context, req *clusterpb.KeyRequest) (*clusterpb.KeyResponse, error) {
	p, err := s.member(ctx)
	var key []byte
	if err == nil {
		key, err = s.backend.Key(ctx, p, req)
	}
	return &clusterpb.KeyResponse{Key: key}, toStatus(err)
}

func (s *service) KeyUse(ctx context.Context, req *clusterpb.KeyUseRequest) (*clusterpb.KeyUseResponse, error) {
	_, err := s.member(ctx)
	var keys []*clusterpb.StorageKeyUse
	if err == nil {
		keys, err = s.backend.KeyUse()
	}
	return &clusterpb.KeyUseResponse{Keys: keys}, toStatus(err)
}

func (s *service) Sign(ctx context.Context, req *clusterpb.SignRequest) (*clusterpb.SignResponse, error) {
	_, err := s.member(ctx)
	var note []byte
	if err == nil {
		note, err = s.backend.Sign(ctx, req)
	}
	return &clusterpb.SignResponse{Note: note}, toStatus(err)
}
