package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/broadcast"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node/internal/raftfix"
)

const configTimeout = 10 * time.Second

// members is what raft knows of the cluster: who belongs to it and who leads. The leader changes it.
type members struct {
	self          string // this node's ID
	raft          atomic.Pointer[raftfix.Instance]
	onDisk        []*fsmpb.Server // until raft runs: the configuration in its log and snapshots
	leaderChanged broadcast.Signal
}

// Leader is who leads, as this node knows; empty: nobody.
func (m *members) Leader() (id, addr string) {
	r := m.raft.Load()
	if r == nil {
		return "", ""
	}
	a, i := r.LeaderWithID()
	if string(i) == m.self && r.State() != raft.Leader {
		return "", "" // it was elected and does not lead yet, or has stepped down
	}
	return string(i), string(a)
}

// Leads reports whether this node leads.
func (m *members) Leads() bool {
	id, _ := m.Leader()
	return id == m.self
}

// asLeader returns raft if this node leads, and refusal.NotLeader otherwise.
func (m *members) asLeader() (*raftfix.Instance, error) {
	if id, addr := m.Leader(); id != m.self {
		return nil, refusal.NotLeader(id, addr)
	}
	return m.raft.Load(), nil
}

// Servers is raft's latest configuration on this node, committed or not.
func (m *members) Servers() []*fsmpb.Server {
	r := m.raft.Load()
	if r == nil {
		return m.onDisk
	}
	f := r.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return toServers(f.Configuration())
}

// find returns the member with an ID; nil: there is none.
func (m *members) find(id string) *fsmpb.Server {
	for _, s := range m.Servers() {
		if s.GetId() == id {
			return s
		}
	}
	return nil
}

// otherVoters returns the voters without this node, and how many voters are a majority.
func (m *members) otherVoters() (others []*fsmpb.Server, majority int) {
	voters := 0
	for _, s := range m.Servers() {
		if !s.GetVoter() {
			continue
		}
		voters++
		if s.GetId() != m.self {
			others = append(others, s)
		}
	}
	return others, voters/2 + 1
}

// addNonvoter changes the configuration for Node.AddNonvoter.
func (m *members) addNonvoter(ctx context.Context, id, addr string) error {
	r, err := m.asLeader()
	if err != nil {
		return err
	}
	if s := m.find(id); s != nil {
		if s.GetAddress() == addr {
			return nil
		}
		return refusal.Denied.With("a member with this ID already exists at another address")
	}
	return m.wait(ctx, r.AddNonvoter(raft.ServerID(id), raft.ServerAddress(addr), 0, configTimeout))
}

// AddVoter makes a member of raft's configuration a voter. It fails if that configuration is no longer the one at configIndex:
// raft would otherwise add a member again that was removed meanwhile.
func (m *members) AddVoter(ctx context.Context, id, addr string, configIndex uint64) error {
	r, err := m.asLeader()
	if err != nil {
		return err
	}
	return m.wait(ctx, r.AddVoter(raft.ServerID(id), raft.ServerAddress(addr), configIndex, configTimeout))
}

// UpdateAddress changes the address of a member.
func (m *members) UpdateAddress(ctx context.Context, id, addr string) error {
	r, err := m.asLeader()
	if err != nil {
		return err
	}
	s := m.find(id)
	if s == nil {
		return refusal.NotMember
	}
	if s.GetVoter() {
		return m.wait(ctx, r.AddVoter(raft.ServerID(id), raft.ServerAddress(addr), 0, configTimeout))
	}
	return m.wait(ctx, r.AddNonvoter(raft.ServerID(id), raft.ServerAddress(addr), 0, configTimeout))
}

// RemoveServer takes a node out of the configuration. It returns nil for one that is not in it.
func (m *members) RemoveServer(ctx context.Context, id string) error {
	r, err := m.asLeader()
	if err != nil {
		return err
	}
	if m.find(id) == nil {
		return nil
	}
	return m.wait(ctx, r.RemoveServer(raft.ServerID(id), 0, configTimeout))
}

// CatchUp waits until this leader's store holds everything that was committed before. A leader that was
// elected just now may have some of it only in its log.
func (m *members) CatchUp(ctx context.Context) error {
	r, err := m.asLeader()
	if err != nil {
		return err
	}
	return m.wait(ctx, r.Barrier(configTimeout))
}

// wait waits for a change of the configuration, or a barrier.
func (m *members) wait(ctx context.Context, f raft.Future) error {
	err := raftfix.Wait(ctx, f)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader):
		return refusal.NotLeader(m.Leader())
	default:
		return fmt.Errorf("%w: %w", refusal.UnknownOutcome, err)
	}
}
