package membership_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/server/membership"
)

// leader leads n1 and the two non-voters n2 and n3.
type leader struct {
	replica
	promoted *[]string
}

func (leader) Leads() bool { return true }
func (l leader) AddVoter(_ context.Context, id, _ string, _ uint64) error {
	*l.promoted = append(*l.promoted, id)
	for _, s := range l.servers {
		s.Voter = s.GetVoter() || s.GetId() == id
	}
	return nil
}

// TestPromotion: a node that has caught up votes, once its clock is right. One that does not
// answer never does.
func TestPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var applied, configuration, clockError atomic.Int64 // of n2
		applied.Store(100)
		configuration.Store(10)
		clockError.Store(int64(time.Hour))
		peers := others{status: func(id string) (*clusterpb.StatusResponse, error) {
			if id == "n3" {
				return nil, refusal.NotReached
			}
			return &clusterpb.StatusResponse{
				Applied: uint64(applied.Load()), ConfigurationIndex: uint64(configuration.Load()), NodeTime: time.Now().UnixNano() + clockError.Load(),
			}, nil
		}}
		l := leader{replica{servers: servers("n1", "n2", "n3")}, new([]string)}
		l.servers[1].Voter, l.servers[2].Voter = false, false
		var log bytes.Buffer
		recorded := 0
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go membership.Promotion{
			Local: membership.Local{NodeID: "n1", Peers: peers, Logger: slog.New(slog.NewTextHandler(&log, nil))}, Store: l, Replica: l,
			Record: func(_ context.Context, _ string, a *fsmpb.Access) error {
				if a.GetMemberPromote().GetNodeId() != "n2" {
					t.Errorf("it records %v", a)
				}
				recorded++
				return nil
			},
		}.Run(ctx)
		minute := func() {
			time.Sleep(time.Minute)
			synctest.Wait()
		}
		minute()
		applied.Store(1000)
		minute()
		if len(*l.promoted) > 0 || strings.Count(log.String(), "clock") != 1 {
			t.Errorf("a node that is behind, and then has a wrong clock: %v promoted; the log:\n%s", *l.promoted, &log)
		}
		configuration.Store(9)
		clockError.Store(int64(time.Second))
		minute()
		if len(*l.promoted) > 0 {
			t.Error("a node votes that does not know of its own join")
		}
		configuration.Store(10)
		minute()
		if len(*l.promoted) != 1 || (*l.promoted)[0] != "n2" || recorded != 1 {
			t.Errorf("%v promoted, %d promotions recorded", *l.promoted, recorded)
		}
	})
}
