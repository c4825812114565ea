package membership

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/node"
)

const (
	promoteInterval = 300 * time.Millisecond
	statusTimeout   = 2 * time.Second
	// maxBehind is how many entries a non-voter may lack when it is promoted.
	maxBehind = 16
	// steadyLooks is how often in a row it must have been that close.
	steadyLooks = 2
)

// Promotion makes voters of the non-voters that have caught up and whose clock is right: the
// clocks of the voters decide what time the cluster has.
type Promotion struct {
	Local
	Store   Store
	Replica interface {
		Leads() bool
		AddVoter(ctx context.Context, id, addr string, configIndex uint64) error
	}
	Record func(ctx context.Context, nodeID string, a *fsmpb.Access) error // as in Config
}

// Run works until ctx ends, while this node leads.
func (p Promotion) Run(ctx context.Context) {
	looks := map[string]int{}       // in a row in which a node had caught up
	wrongClock := map[string]bool{} // who was logged
	for sleep.For(ctx, promoteInterval) {
		if !p.Replica.Leads() {
			clear(looks)
			clear(wrongClock)
			continue
		}
		config := p.Store.State().Configuration
		for _, srv := range config.GetServers() {
			if srv.GetVoter() || p.Store.State().Configuration.GetIndex() != config.GetIndex() { // a change makes srv outdated
				continue
			}
			caughtUp, clockError := p.look(ctx, srv)
			switch id := srv.GetId(); {
			case !caughtUp:
				looks[id] = 0
			case clockError > node.MaxClockOffset:
				looks[id] = 0
				if !wrongClock[id] {
					p.Logger.Warn("a node has caught up, but its clock is more than 5 s off from the leader's; it becomes a voter once that is fixed", "node", id)
				}
				wrongClock[id] = true
			default:
				if looks[id]++; looks[id] >= steadyLooks {
					p.promote(ctx, srv, config.GetIndex())
				}
			}
		}
	}
}

// look asks a node how far its store is. Raft knows only what the node has in its log. The node must have the
// newest configuration: a new disk takes part in elections only once it knows of its join.
func (p Promotion) look(ctx context.Context, srv *fsmpb.Server) (caughtUp bool, clockError time.Duration) {
	want := p.Store.State()
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	status, err := p.Peers.Status(ctx, srv.GetId(), srv.GetAddress())
	if err != nil || status.GetApplied()+maxBehind < want.Index || status.GetConfigurationIndex() < want.Configuration.GetIndex() {
		return false, 0
	}
	return true, fault.Now().Sub(time.Unix(0, status.GetNodeTime())).Abs()
}

func (p Promotion) promote(ctx context.Context, srv *fsmpb.Server, configIndex uint64) {
	op := &fsmpb.Access{Op: &fsmpb.Access_MemberPromote{MemberPromote: &fsmpb.MemberPromote{NodeId: srv.GetId()}}}
	err := p.Record(ctx, p.NodeID, op)
	if err == nil {
		err = p.Replica.AddVoter(ctx, srv.GetId(), srv.GetAddress(), configIndex)
	}
	if err != nil {
		p.Logger.Warn("could not promote a caught-up node to voter; will retry", "node", srv.GetId(), "error", fmt.Errorf("promote: %w", err))
		return
	}
	p.Logger.Info("promoted a caught-up node to voter", "node", srv.GetId())
}
