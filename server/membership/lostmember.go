package membership

import (
	"bytes"
	"context"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// lostMember returns the member whose place the calling node would take, or nil if there is none. It fails unless that member
// is down, and the cluster commits without it.
//
// The check must come before the join is logged. A join locks the old disk out at once, while raft still counts it as a voter.
// If the quorum needed that disk, the cluster could not even commit its removal.
func (s Service) lostMember(ctx context.Context, from cluster.Peer) (*fsmpb.Member, error) {
	m := s.Store.State().Member(from.Node)
	if m == nil || m.GetRemoved() || bytes.Equal(m.GetAuditKey(), from.AuditKey) {
		return nil, nil
	}
	if err := s.Replica.CatchUp(ctx); err != nil { // a follower names the leader
		return nil, err
	}
	if m = s.Store.State().Member(from.Node); s.answers(ctx, m) {
		return nil, refusal.New(codes.FailedPrecondition, "MEMBER_RUNS",
			"the member of this ID still runs: stop it or `hexrd members remove` it first, or use another node ID")
	}
	if _, err := s.CheckRemoval(ctx, from.Node); err != nil {
		return nil, err
	}
	return m, nil
}

func (s Service) answers(ctx context.Context, m *fsmpb.Member) bool {
	if m.GetId() == s.NodeID {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	_, err := s.Peers.Status(ctx, m.GetId(), m.GetAddress(), "")
	return err == nil
}
