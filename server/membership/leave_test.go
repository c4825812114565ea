package membership_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/server/membership"
)

// leaving is n1, while n2 leads.
type leaving struct {
	replica
	state *fsm.State
}

func (l leaving) State() *fsm.State       { return l.state }
func (leaving) Leader() (id, addr string) { return "n2", "127.0.0.1:2" }

// leaderOf answers for n2.
type leaderOf struct {
	membership.Peers
	change func() error
}

func (leaderOf) CheckRemoval(context.Context, string, string, string) (uint64, error) { return 0, nil }

func (l leaderOf) Change(context.Context, string, string, *clusterpb.ChangeRequest) error {
	return l.change()
}

func TestLeaveOfAStuckNodeSaysWhatWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := leaving{state: &fsm.State{}}
		self := membership.Changes{Config: membership.Config{
			Store: r, Replica: r, Local: membership.Local{NodeID: "n1", Peers: leaderOf{}},
			Record: func(ctx context.Context, _ string, _ *fsmpb.Access) error {
				<-ctx.Done()
				return ctx.Err()
			},
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := self.Leave(ctx); err == nil || !strings.Contains(err.Error(), "`hexrd members remove n1`") {
			t.Error(err)
		}
	})
}

// TestLeaveGoesOn: the log says that a node left, and raft did not forget it then. The node can't say so in the log a second
// time, and the next `hexrd leave` does the rest.
func TestLeaveGoesOn(t *testing.T) {
	n1, tries := &fsmpb.Member{Id: "n1"}, 0
	r := leaving{state: &fsm.State{Members: &fsmpb.Members{Members: []*fsmpb.Member{n1}}}}
	self := membership.Changes{Config: membership.Config{
		Store: r, Replica: r,
		Local: membership.Local{NodeID: "n1", Peers: leaderOf{change: func() error {
			if tries++; tries == 1 {
				return refusal.Denied
			}
			return nil
		}}},
		Record: func(context.Context, string, *fsmpb.Access) error {
			if n1.GetRemoved() {
				return refusal.Denied
			}
			n1.Removed = true
			return nil
		},
	}}
	if err := self.Leave(t.Context()); err == nil {
		t.Fatal("raft refused, and it left")
	}
	if err := self.Leave(t.Context()); err != nil {
		t.Errorf("the second time: %v", err)
	}
}
