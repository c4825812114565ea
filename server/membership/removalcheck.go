package membership

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// CheckRemoval refuses the removal of a member if the cluster would stop: a majority of the
// voters that are left must answer now. It returns how many members were removed before. It
// does not refuse an ID that is no member's; the log does.
func (s Service) CheckRemoval(ctx context.Context, id string) (removed uint64, err error) {
	if err := s.Replica.CatchUp(ctx); err != nil {
		return 0, err
	}
	st := s.Store.State()
	left, removed := st.Without(id)
	if !st.IsMember(id) && !st.InRaft(id) { // a repeated removal may still have raft's part to do
		return removed, nil
	}
	return removed, s.checkQuorum(ctx, id, left)
}

// checkQuorum fails unless a majority of the voters that are left without a member answers.
func (s Service) checkQuorum(ctx context.Context, id string, left []*fsmpb.Server) error {
	if len(left) == 0 {
		return noQuorumLeft(id + " is the only voter, and the cluster ends with it: let another node join first, or stop this one to end the cluster")
	}
	down := s.unreachable(ctx, left)
	if quorum := len(left)/2 + 1; len(left)-len(down) < quorum {
		return noQuorumLeft(fmt.Sprintf(
			"without %s the cluster would stop: %d of the %d voters left must answer, and %s can't be reached: start what is down, or remove that first; "+
				"`hexrd recover` is for a quorum that is lost for good",
			id, quorum, len(left), strings.Join(down, ", ")))
	}
	return nil
}

// unreachable returns the IDs of the servers that raft can't reach now.
func (s Service) unreachable(ctx context.Context, servers []*fsmpb.Server) (ids []string) {
	for _, a := range cluster.AskAll(ctx, servers, s.askStatus) {
		if a.Err != nil || cluster.RaftIsDown(a.Value) {
			ids = append(ids, a.Member.GetId())
		}
	}
	return ids
}

// askStatus asks a server for its status. This node itself counts as having answered, with no status.
func (c Config) askStatus(ctx context.Context, srv *fsmpb.Server) (*clusterpb.StatusResponse, error) {
	if srv.GetId() == c.NodeID {
		return nil, nil
	}
	return c.Peers.Status(ctx, srv.GetId(), srv.GetAddress(), "")
}

func noQuorumLeft(message string) error {
	return refusal.New(codes.FailedPrecondition, "NO_QUORUM_LEFT", message)
}
