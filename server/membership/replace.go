package membership

import (
	"context"
	"slices"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// checkReplacement returns the audit key of the disk that a new node with this ID may replace. It returns nil if there is no such
// member, or if that member still answers. The rules then refuse to replace it.
//
// It fails while the quorum needs the old disk. A join locks that disk out at once, while raft still counts it as a voter. So the
// other voters that keep up must be a majority of all voters. Otherwise the cluster could not even commit the old disk's removal.
func (s Service) checkReplacement(ctx context.Context, id string) (auditKey []byte, err error) {
	inRaft := slices.ContainsFunc(s.Replica.Servers(), func(srv *fsmpb.Server) bool { return srv.GetId() == id })
	if !inRaft && !s.Store.State().IsMember(id) { // raft counts a removed member for a moment longer
		return nil, nil
	}
	if err := s.Replica.CatchUp(ctx); err != nil { // a follower names the leader
		return nil, err
	}
	st := s.Store.State()
	old := st.Member(id)
	if !old.GetRemoved() && s.answers(ctx, id, old.GetAddress()) {
		return nil, nil
	}
	others, _ := st.Without(id)
	unfit, err := s.notKeepingUpWithinLease(ctx, others)
	if err != nil {
		return nil, err
	}
	if len(others)-len(unfit) <= len(votersOf(st))/2 {
		return nil, refusal.NotYet.With("quorum still depends on the old disk of " + id + ": check `hexrd status`, and repair the nodes that are down or behind")
	}
	return old.GetAuditKey(), nil
}

// answers reports whether a member's process runs, even if its raft has not started.
func (s Service) answers(ctx context.Context, id, addr string) bool {
	return cluster.AskAll(ctx, []*fsmpb.Server{{Id: id, Address: addr}}, s.askStatus)[0].Err == nil
}
