package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// CheckRemoval refuses the removal of a member if the cluster would stop. It returns how many members were removed before. It
// does not refuse an ID that is no member's; the log does.
//
// Raft may still count members that the log has removed. So a majority must keep up of the voters that raft has next, and also of
// those that it has in the end.
func (s Service) CheckRemoval(ctx context.Context, id string) (removed uint64, err error) {
	if err := s.Replica.CatchUp(ctx); err != nil {
		return 0, err
	}
	st := s.Store.State()
	inTheEnd, removed := st.Without(id)
	if !st.IsMember(id) && !st.InRaft(id) { // a repeated removal may still have raft's part to do
		return removed, nil
	}
	if len(inTheEnd) == 0 {
		return removed, noQuorumLeft(id + " is the only voter and cannot be removed: join another node first, or stop this one to shut down the cluster")
	}
	next := slices.DeleteFunc(votersOf(st), func(srv *fsmpb.Server) bool { return srv.GetId() == id })
	unfit, err := s.notKeepingUpWithinLease(ctx, next)
	if err != nil {
		return removed, err
	}
	return removed, cmp.Or(checkQuorum(id, next, unfit), checkQuorum(id, inTheEnd, unfit))
}

// checkQuorum fails unless a majority of the voters that are left without a member is fit.
func checkQuorum(id string, left []*fsmpb.Server, unfit map[string]string) error {
	var missing []string
	for _, srv := range left {
		if why, ok := unfit[srv.GetId()]; ok {
			missing = append(missing, srv.GetId()+" "+why)
		}
	}
	if quorum := len(left)/2 + 1; len(left)-len(missing) < quorum {
		return noQuorumLeft(fmt.Sprintf(
			"removing %s would lose quorum: %d of the %d remaining voters must be up to date, but %s. Repair or remove those first; "+
				"if quorum is permanently lost, use `hexrd recover`",
			id, quorum, len(left), strings.Join(missing, " and ")))
	}
	return nil
}

// votersOf returns the voters of raft's committed configuration, in a new slice.
func votersOf(st *fsm.State) []*fsmpb.Server {
	return slices.DeleteFunc(slices.Clone(st.Configuration.GetServers()), func(srv *fsmpb.Server) bool { return !srv.GetVoter() })
}

// askStatus asks a server for its status. This node itself counts as having answered, with no status.
func (c Config) askStatus(ctx context.Context, srv *fsmpb.Server) (*clusterpb.StatusResponse, error) {
	if srv.GetId() == c.NodeID {
		return nil, nil
	}
	return c.Peers.Status(ctx, srv.GetId(), srv.GetAddress())
}

func noQuorumLeft(message string) error {
	return refusal.New(codes.FailedPrecondition, "NO_QUORUM_LEFT", message)
}
