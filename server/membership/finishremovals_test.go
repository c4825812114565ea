package membership_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/server/membership"
)

// rejoinStore has n2 as removed when it is first asked, and as a member from then on.
type rejoinStore struct {
	membership.Store
	asked bool
}

func (s *rejoinStore) State() *fsm.State {
	n2 := &fsmpb.Member{Id: "n2", Removed: !s.asked}
	s.asked = true
	return &fsm.State{Members: &fsmpb.Members{Members: []*fsmpb.Member{{Id: "n1"}, n2}}}
}

// leaderOfTwo panics if it is told to change raft's configuration.
type leaderOfTwo struct{ membership.Replica }

func (leaderOfTwo) Leads() bool              { return true }
func (leaderOfTwo) Servers() []*fsmpb.Server { return []*fsmpb.Server{{Id: "n1"}, {Id: "n2"}} }

// TestRejoinedNodeIsLeftAlone: after a recovery the lost nodes join under their old IDs. The leader must not take them
// for removed ones, and warn of them.
func TestRejoinedNodeIsLeftAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		membership.Service{Config: membership.Config{
			Local: membership.Local{NodeID: "n1", Logger: slog.New(slog.NewTextHandler(&log, nil))}, Store: &rejoinStore{}, Replica: leaderOfTwo{},
		}}.FinishRemovals(ctx)
		if log.Len() > 0 {
			t.Error(log.String())
		}
	})
}
