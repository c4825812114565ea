package membership

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// askInterval is how often this node asks others about a node that it does not know.
const askInterval = time.Second

// Members decides which nodes belong to the cluster, and may open raft streams to this one (cluster.Admission). A member is in
// raft's configuration, has the disk with which it last joined, and is of this epoch. A lagging follower has an old configuration
// and must not lock out a new leader, so it asks the other members before it refuses a node.
type Members struct {
	local   Local
	joined  *clusterpb.JoinPeers // what this node was told when it joined; nil: the cluster began on it
	epoch   cluster.Epoch        // of then
	opened  chan struct{}        // closed by Open
	store   Store
	replica Replica

	otherEpoch atomic.Int64 // when a node of another epoch was last met, unix seconds

	mu    sync.Mutex
	asked map[string]time.Time // when it last asked about a node
}

// NewMembers knows only the nodes that admitted this one, until Open.
func NewMembers(local Local, clusterID [16]byte, joined *clusterpb.JoinPeers) *Members {
	m := &Members{local: local, joined: joined, opened: make(chan struct{}), asked: map[string]time.Time{}}
	if epoch, err := cluster.ParseEpoch(joined.GetEpoch()); err == nil {
		m.epoch = epoch
	}
	m.epoch.Cluster = clusterID
	return m
}

// Open is called once, as soon as this node's replica is open.
func (m *Members) Open(s Store, r Replica) {
	m.store, m.replica = s, r
	close(m.opened)
}

func (m *Members) isOpen() bool {
	select {
	case <-m.opened:
		return true
	default:
		return false
	}
}

// Epoch is this node's. One that has just joined may have a log from before the last recovery.
func (m *Members) Epoch() cluster.Epoch {
	epoch := m.epoch
	if !m.isOpen() {
		return epoch
	}
	if began := m.replica.Epoch(); began.GetNumber() > epoch.Number {
		epoch.Number, epoch.ID = began.GetNumber(), [16]byte(began.GetId())
	}
	return epoch
}

// CheckEpoch refuses nodes of other clusters, and of other epochs of this one.
func (m *Members) CheckEpoch(theirs cluster.Epoch) error {
	err := m.Epoch().Check(theirs)
	m.noteEpoch(err)
	return err
}

// noteEpoch remembers that this node and another one refused each other for their epochs.
func (m *Members) noteEpoch(err error) {
	if errors.Is(err, refusal.NewerEpoch) || errors.Is(err, refusal.OtherEpoch) {
		m.otherEpoch.Store(time.Now().Unix())
	}
}

// MeetsOtherEpoch reports whether nodes of another epoch have run within the last minute.
func (m *Members) MeetsOtherEpoch() bool {
	return time.Since(time.Unix(m.otherEpoch.Load(), 0)) < time.Minute
}

// known is the members that this node knows, by ID: those of the latest configuration in its
// log, and those of the committed one.
func (m *Members) known() map[string]string {
	addresses := map[string]string{}
	if !m.isOpen() {
		return addresses
	}
	for _, srv := range m.store.State().Configuration.GetServers() {
		addresses[srv.GetId()] = srv.GetAddress()
	}
	for _, srv := range m.replica.Servers() {
		addresses[srv.GetId()] = srv.GetAddress()
	}
	return addresses
}

// IsMember may ask other nodes, which takes up to two seconds.
func (m *Members) IsMember(p cluster.Peer) bool {
	if m.CheckEpoch(p.Epoch) != nil || m.Fenced(p) {
		return false
	}
	known := m.known()
	_, listed := known[p.Node]
	if m.hasDisk(p) && (listed || m.admittedBy(p.Node)) {
		return true
	}
	return m.mayAsk(p) && m.othersKnow(p, known)
}

// hasDisk reports whether the peer has the audit key of its latest join, as far as this node knows. A machine whose disk was
// replaced by another join still has the older key, and fails the check.
func (m *Members) hasDisk(p cluster.Peer) bool {
	var key []byte
	var row uint64
	for _, joined := range m.joined.GetMembers() {
		if joined.GetId() == p.Node {
			key, row = joined.GetAuditKey(), joined.GetJoinedRow()
		}
	}
	if m.isOpen() {
		if member := m.store.State().Member(p.Node); member != nil && member.GetJoinedRow() >= row {
			key = member.GetAuditKey()
		}
	}
	return len(key) == 0 || bytes.Equal(key, p.AuditKey)
}

// hasCaughtUp reports whether this node has applied a configuration from after its own join. A new node replays the log from the
// start, so it first sees configurations that may not include the current leader.
func (m *Members) hasCaughtUp() bool {
	return m.isOpen() && m.store.State().Configuration.GetIndex() > m.joined.GetIndex()
}

// Votes reports whether this node is a voter. An old configuration may list a disk that this one replaces.
func (m *Members) Votes() bool {
	return m.hasCaughtUp() && slices.ContainsFunc(m.store.State().Configuration.GetServers(), func(s *fsmpb.Server) bool {
		return s.GetId() == m.local.NodeID && s.GetVoter()
	})
}

// admittedBy reports whether this node trusts another one because that was a member when this one
// joined. It does so until it has a later configuration.
func (m *Members) admittedBy(id string) bool {
	return !m.hasCaughtUp() && slices.ContainsFunc(m.joined.GetMembers(), func(member *clusterpb.Member) bool { return member.GetId() == id })
}

// othersKnow looks for a node in the configurations that other members have. The newest one
// counts, if it is newer than this node's own: a member that lags may still list a node that
// was removed. A node is not asked about itself.
func (m *Members) othersKnow(p cluster.Peer, known map[string]string) bool {
	ask := map[string]string{} // the members of an old configuration may all be gone
	for _, joined := range m.joined.GetMembers() {
		ask[joined.GetId()] = joined.GetAddress()
	}
	maps.Copy(ask, known)
	delete(ask, p.Node)
	var newest uint64
	if m.isOpen() {
		newest = m.store.State().Configuration.GetIndex()
	}
	found := false
	for _, a := range cluster.AskAll(context.Background(), slices.Collect(maps.Keys(ask)), func(ctx context.Context, peer string) (*clusterpb.StatusResponse, error) {
		return m.local.Peers.Status(ctx, peer, ask[peer])
	}) {
		if a.Err != nil || a.Value.GetConfigurationIndex() <= newest {
			continue
		}
		newest = a.Value.GetConfigurationIndex()
		found = slices.ContainsFunc(a.Value.GetMembers(), func(member *clusterpb.Member) bool {
			return member.GetId() == p.Node && bytes.Equal(member.GetAuditKey(), p.AuditKey)
		})
	}
	return found
}

// mayAsk allows one lookup of each node in an askInterval. So a stranger that keeps connecting causes no load, and can't crowd
// out the lookup of a new leader.
func (m *Members) mayAsk(p cluster.Peer) bool {
	id := p.Node + string(p.AuditKey)
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.asked, func(_ string, at time.Time) bool { return time.Since(at) >= askInterval })
	if _, recently := m.asked[id]; recently {
		return false
	}
	m.asked[id] = time.Now()
	return true
}

// Changed returns a channel that is closed when the members or the blocks may have changed.
func (m *Members) Changed() <-chan struct{} {
	if m.isOpen() {
		return m.store.Changed()
	}
	return m.opened
}
