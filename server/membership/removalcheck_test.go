package membership_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server/membership"
)

// TestRemovalsLeaveAQuorum: while a node is down, an operator can remove that one,
// and none of those that the cluster needs. What is refused is not in the log.
func TestRemovalsLeaveAQuorum(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := testcluster.Start(t, 3)
	f.Stop("n3")
	refused := func(what string, err error, why string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %q", what, err, why)
		}
	}
	for _, id := range []string{"n1", "n2"} {
		err := f.Operator.RemoveMember(t.Context(), id)
		refused("removal of "+id, err, "n3 can't be reached")
		if !errors.Is(err, client.ErrPrecondition) {
			t.Errorf("removal of %s: %v is no conflict", id, err)
		}
		refused(id+" leaves", f.Server(id).Leave(t.Context()), "n3 can't be reached")
	}
	if rows := append(f.Granted("member.remove"), f.Granted("member.leave")...); len(rows) != 0 {
		t.Fatalf("the log has %v", rows)
	}
	for _, id := range []string{"n3", "n2"} {
		if err := f.Operator.RemoveMember(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	refused("removal of the last", f.Operator.RemoveMember(t.Context(), "n1"), "only voter")
	refused("the last leaves", f.Server("n1").Leave(t.Context()), "only voter")
}

// TestStartingNodeIsNoQuorum: n2 answers, but its raft has not started and may never. Without n1 nothing would commit.
func TestStartingNodeIsNoQuorum(t *testing.T) {
	t.Parallel()
	n1 := serviceOf(&voters{ids: []string{"n1", "n2"}}, map[string]string{"n2": "starting"})
	if _, err := n1.CheckRemoval(t.Context(), "n1"); err == nil || !strings.Contains(err.Error(), "n2 can't be reached") {
		t.Error(err)
	}
}

// TestRemovalAsksForFreshReports: n2 was well a moment ago. That report must not allow a removal now that n2 is down.
func TestRemovalAsksForFreshReports(t *testing.T) {
	t.Parallel()
	roles := map[string]string{"n2": "follower"}
	n1 := serviceOf(&voters{ids: []string{"n1", "n2", "n3"}}, roles)
	if _, err := n1.CheckRemoval(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	delete(roles, "n2")
	if _, err := n1.CheckRemoval(t.Context(), "n3"); err == nil || !strings.Contains(err.Error(), "n2 can't be reached") {
		t.Error(err)
	}
}

// TestRepeatedRemovalLeavesAQuorum: n2 logged the removal of n1, and died before it told raft. The operator tries again.
func TestRepeatedRemovalLeavesAQuorum(t *testing.T) {
	t.Parallel()
	n1 := serviceOf(&voters{ids: []string{"n1", "n2"}, removed: "n1"}, nil)
	if _, err := n1.CheckRemoval(t.Context(), "n1"); err == nil || !strings.Contains(err.Error(), "n2 can't be reached") {
		t.Error(err)
	}
}

// TestSecondRemovalLeavesAQuorum: the log has removed the dead n3, and raft still counts it. If n2 went now, n1 would need n3.
func TestSecondRemovalLeavesAQuorum(t *testing.T) {
	t.Parallel()
	n1 := serviceOf(&voters{ids: []string{"n1", "n2", "n3"}, removed: "n3"}, map[string]string{"n2": "follower"})
	if _, err := n1.CheckRemoval(t.Context(), "n2"); err == nil || !strings.Contains(err.Error(), "n3 can't be reached") {
		t.Error(err)
	}
	if _, err := n1.CheckRemoval(t.Context(), "n3"); err != nil {
		t.Errorf("the first removal can't be finished: %v", err)
	}
}

// TestRemovedLeaderHandsOver: if n1 took itself out of raft and crashed before n2 had that entry, neither could be elected again.
func TestRemovedLeaderHandsOver(t *testing.T) {
	t.Parallel()
	r := &voters{ids: []string{"n1", "n2"}, removed: "n1"}
	err := serviceOf(r, nil).Change(t.Context(), "n2", &clusterpb.ChangeRequest{Kind: clusterpb.ChangeRequest_KIND_REMOVE, NodeId: "n1"})
	if !errors.Is(err, refusal.NoLeader) || !r.handedOver {
		t.Errorf("handed over: %v, %v", r.handedOver, err)
	}
}

// serviceOf returns the service of n1, which can log nothing. The other nodes that have a role answer, and the rest are down.
func serviceOf(r *voters, roles map[string]string) membership.Service {
	return membership.Service{Config: membership.Config{
		Store: r, Replica: r,
		Local: membership.Local{NodeID: "n1", Peers: others{status: func(id string) (*clusterpb.StatusResponse, error) {
			if roles[id] == "" {
				return nil, refusal.NotReached
			}
			return &clusterpb.StatusResponse{Role: roles[id]}, nil
		}}},
	},
		RecordFor: func(context.Context, cluster.Peer, *fsmpb.Access) error { return errors.New("the change was logged") },
	}
}

// voters is the replica of a leader whose raft has these voters.
type voters struct {
	replica
	ids        []string
	removed    string // the log has this one's removal, and raft doesn't know yet
	handedOver bool
}

func (*voters) CatchUp(context.Context) error              { return nil }
func (*voters) Leader() (id, addr string)                  { return "", "" }
func (*voters) RemoveServer(context.Context, string) error { return errors.New("raft was changed") }

func (r *voters) Transfer(context.Context, string) error {
	r.handedOver = true
	return nil
}

func (r *voters) State() *fsm.State {
	st := &fsm.State{Members: &fsmpb.Members{}, Configuration: &fsmpb.Configuration{Servers: servers(r.ids...)}}
	for _, id := range r.ids {
		st.Members.Members = append(st.Members.Members, &fsmpb.Member{Id: id, Removed: id == r.removed})
	}
	return st
}
