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
	appends       *appender
}

func newMembers(self string) *members {
	m := &members{self: self}
	m.appends = newAppender(&m.raft)
	return m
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
	if _, err := m.asLeader(); err != nil {
		return err
	}
	if s := m.find(id); s != nil {
		if s.GetAddress() == addr {
			return m.CatchUp(ctx) // an earlier call's change may not be committed yet
		}
		return refusal.Denied.With("a member with this ID already exists at another address")
	}
	return m.outcome(m.appends.addNonvoter(ctx, id, addr))
}

// AddVoter makes a member of raft's configuration a voter. It fails if that configuration is no longer the one at configIndex:
// raft would otherwise add a member again that was removed meanwhile.
func (m *members) AddVoter(ctx context.Context, id, addr string, configIndex uint64) error {
	if _, err := m.asLeader(); err != nil {
		return err
	}
	return m.outcome(m.appends.addVoter(ctx, id, addr, configIndex))
}

// UpdateAddress changes the address of a member.
func (m *members) UpdateAddress(ctx context.Context, id, addr string) error {
	if _, err := m.asLeader(); err != nil {
		return err
	}
	s := m.find(id)
	if s == nil {
		return refusal.NotMember
	}
	if s.GetVoter() {
		return m.outcome(m.appends.addVoter(ctx, id, addr, 0))
	}
	return m.outcome(m.appends.addNonvoter(ctx, id, addr))
}

// RemoveServer takes a node out of the configuration. It also succeeds for one that is not in it.
func (m *members) RemoveServer(ctx context.Context, id string) error {
	if _, err := m.asLeader(); err != nil {
		return err
	}
	if m.find(id) == nil {
		return m.CatchUp(ctx) // another call's removal may not be committed yet
	}
	return m.outcome(m.appends.removeServer(ctx, id))
}

// CatchUp waits until this leader's store holds everything that was committed before. A leader that was
// elected just now may have some of it only in its log.
func (m *members) CatchUp(ctx context.Context) error {
	if _, err := m.asLeader(); err != nil {
		return err
	}
	return m.outcome(m.appends.barrier(ctx))
}

// outcome maps the error of a barrier, or of a change of the configuration, to a refusal.
func (m *members) outcome(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader):
		return refusal.NotLeader(m.Leader())
	default:
		return fmt.Errorf("%w: %w", refusal.UnknownOutcome, err)
	}
}
