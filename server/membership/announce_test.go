package membership_test

import (
	"context"
	"errors"
	"testing"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/server/membership"
)

// newLeader is n1 just after a cluster began on it: its store has the first entry only once it has caught up.
type newLeader struct {
	replica
	caughtUp bool
}

func (*newLeader) Leader() (id, addr string) { return "", "" }

func (*newLeader) Leads() bool              { return true }
func (*newLeader) Servers() []*fsmpb.Server { return []*fsmpb.Server{{Id: "n1", Address: "n1:7443"}} }

func (l *newLeader) CatchUp(context.Context) error {
	l.caughtUp = true
	return nil
}

func (l *newLeader) State() *fsm.State {
	if !l.caughtUp {
		return &fsm.State{}
	}
	return &fsm.State{Members: &fsmpb.Members{Members: []*fsmpb.Member{{Id: "n1", Address: "n1:7443"}}}}
}

// TestKnownAddressIsNoNews: the audit must not say that a node has moved when it hasn't.
func TestKnownAddressIsNoNews(t *testing.T) {
	t.Parallel()
	l := &newLeader{}
	n1 := membership.Service{Config: membership.Config{
		Store: l, Replica: l,
		Record: func(context.Context, string, *fsmpb.Access) error { return errors.New("a move was logged") },
	}}
	if err := n1.Change(t.Context(), "n1", &clusterpb.ChangeRequest{Kind: clusterpb.ChangeRequest_KIND_ADDRESS, Address: "n1:7443"}); err != nil {
		t.Error(err)
	}
}
