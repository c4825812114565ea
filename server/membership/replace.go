package membership

import (
	"bytes"
	"context"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// checkReplacement returns the member whose place the calling node would take, or nil if there is none. It fails if the cluster
// needs that member's disk for its quorum. The check must come before the join is logged, since that locks the old disk out.
func (s Service) checkReplacement(ctx context.Context, from cluster.Peer) (*fsmpb.Member, error) {
	m := s.Store.State().Member(from.Node)
	if m == nil || m.GetRemoved() || bytes.Equal(m.GetAuditKey(), from.AuditKey) {
		return nil, nil
	}
	if _, err := s.CheckRemoval(ctx, from.Node); err != nil { // a follower names the leader
		return nil, err
	}
	return s.Store.State().Member(from.Node), nil // the leader has caught up meanwhile
}

// lostMember returns the member that the calling node may replace without a token, after it has lost that member's disk. This
// happens on Kubernetes, when a pod comes back under its old name with an empty volume. The leader allows it only if the old
// member is down and a majority of the others is up. Any other case needs an operator.
//
// It returns nil where there is nothing to replace, or where the setting asks for tokens. The rules decide then.
func (s Service) lostMember(ctx context.Context, from cluster.Peer) (*fsmpb.Member, error) {
	if !s.Store.State().Settings.GetJoinWithoutToken() {
		return nil, nil
	}
	m, err := s.checkReplacement(ctx, from)
	if m == nil {
		return nil, err
	}
	if _, err := s.Peers.Status(ctx, m.GetId(), m.GetAddress(), ""); err == nil {
		return nil, refusal.New(codes.FailedPrecondition, "MEMBER_RUNS", "the member of this ID still runs: stop it first, or use another node ID")
	}
	return m, nil
}
