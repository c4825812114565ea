package membership_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/server/membership"
)

// others are the nodes around the one under test, by ID.
type others struct {
	membership.Peers
	status func(id string) (*clusterpb.StatusResponse, error)
}

func (o others) Status(_ context.Context, id, _ string) (*clusterpb.StatusResponse, error) {
	return o.status(id)
}

// replica has a configuration of raft, and nothing else.
type replica struct {
	membership.Replica
	membership.Store
	servers []*fsmpb.Server
}

func (r replica) State() *fsm.State {
	return &fsm.State{Index: 1000, Members: &fsmpb.Members{}, Configuration: &fsmpb.Configuration{Index: 10, Servers: r.servers}}
}

func (replica) Report() *clusterpb.StatusResponse { return &clusterpb.StatusResponse{} }

func (replica) Epoch() *fsmpb.Epoch { return nil }

func (replica) MovedAt([]byte) int64 { return 0 }

func peer(id string) cluster.Peer {
	return cluster.Peer{Node: id, Epoch: cluster.Epoch{Cluster: [16]byte{1}}}
}

func (r replica) Servers() []*fsmpb.Server { return r.servers }

func servers(ids ...string) (out []*fsmpb.Server) {
	for _, id := range ids {
		out = append(out, &fsmpb.Server{Id: id, Address: "127.0.0.1:1", Voter: true})
	}
	return out
}

// TestStrangerKeepsNoLeaderOut: a follower lags, and does not know the new leader yet. It asks
// the others, also while a stranger tries to connect again and again.
func TestStrangerKeepsNoLeaderOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		members := membership.NewMembers(membership.Local{NodeID: "n1", Peers: others{status: func(string) (*clusterpb.StatusResponse, error) {
			asked.Add(1)
			return &clusterpb.StatusResponse{ConfigurationIndex: 20, Members: []*clusterpb.Member{{Id: "n1"}, {Id: "n2"}, {Id: "leader"}}}, nil
		}}}, [16]byte{1}, nil)
		r := replica{servers: servers("n1", "n2")}
		members.Open(r, r)
		for range 100 { // in a second
			if members.IsMember(peer("stranger")) {
				t.Fatal("it lets a stranger in")
			}
			time.Sleep(10*time.Millisecond - time.Microsecond)
		}
		if asked.Load() != 2 { // n1 and n2
			t.Errorf("it asked %d times about a stranger in a second", asked.Load())
		}
		if !members.IsMember(peer("leader")) {
			t.Error("it does not let the new leader in")
		}
	})
}

// TestAdmittedByTheLastMember: n4 is all that is left of its cluster, and admits n5. The
// configurations that n5 gets first are from before n4 was a member. It must let n4 in all the
// same, or it would never get more.
func TestAdmittedByTheLastMember(t *testing.T) {
	nobody := others{status: func(string) (*clusterpb.StatusResponse, error) { return nil, context.DeadlineExceeded }}
	for _, c := range []struct {
		what    string
		servers []*fsmpb.Server // of index 10
		joined  uint64
		want    bool // n4 is let in
		votes   bool // n5 does
	}{
		{"no configuration", nil, 11, true, false},
		{"one from before both", servers("n1"), 11, true, false},
		{"one of the disk that n5 has lost", servers("n1", "n5"), 11, true, false},
		{"a later one without n4", servers("n5", "n6"), 9, false, true},
	} {
		members := membership.NewMembers(membership.Local{NodeID: "n5", Peers: nobody}, [16]byte{1}, &clusterpb.JoinPeers{
			Members: []*clusterpb.Member{{Id: "n4", Address: "127.0.0.1:4"}}, Index: c.joined,
		})
		if !members.IsMember(peer("n4")) {
			t.Error("n4 is not let in before the replica is open")
		}
		r := replica{servers: c.servers}
		members.Open(r, r)
		if got := members.IsMember(peer("n4")); got != c.want {
			t.Errorf("%s: n4 is let in: %t", c.what, got)
		}
		if members.IsMember(peer("n3")) {
			t.Errorf("%s: a node that did not admit it is let in", c.what)
		}
		if got := members.Votes(); got != c.votes {
			t.Errorf("%s: n5 takes itself for a voter: %t", c.what, got)
		}
	}
}

// mover is what n1 sees of a cluster in which n2 changes its address.
type mover struct {
	replica
	mu                 sync.Mutex
	leader, configured string
	answersAt          []string
}

func (m *mover) set(leader, configured string, answersAt ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.leader, m.configured, m.answersAt = leader, configured, answersAt
}

func (m *mover) Leader() (id, addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leader, ""
}

func (m *mover) Servers() []*fsmpb.Server {
	m.mu.Lock()
	defer m.mu.Unlock()
	return []*fsmpb.Server{{Id: "n2", Address: m.configured}}
}

// moverPeers is the network of a mover.
type moverPeers struct {
	membership.Peers
	*mover
}

func (m moverPeers) Status(_ context.Context, _, addr string) (*clusterpb.StatusResponse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Contains(m.answersAt, addr) {
		return nil, errors.New("nobody is there")
	}
	return &clusterpb.StatusResponse{Id: "n2"}, nil
}

// TestFoundAddressIsForgotten: during an election, n1 finds n2 at an address of --join. Later n2 is only at the address in raft's
// configuration, and n1 must dial it there, without another election.
func TestFoundAddressIsForgotten(t *testing.T) {
	for name, meanwhile := range map[string]func(*mover){
		"it moved, and moves back": func(m *mover) { m.set("n1", "joined", "joined") },
		"it had two addresses":     func(m *mover) { m.set("n1", "old", "old", "joined") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &mover{}
				members := membership.NewMembers(membership.Local{NodeID: "n1", Peers: moverPeers{mover: m}}, [16]byte{1}, nil)
				members.Open(m, m)
				m.set("", "old", "joined")
				var locator membership.Locator
				go locator.Find(t.Context(), members, []string{"joined"})
				synctest.Wait()
				m.set("n1", "old", "joined")
				time.Sleep(time.Minute)
				if at := locator.Locate("n2", "old"); at != "joined" {
					t.Fatalf("before n2 has announced its address, it is dialled at %q", at)
				}
				meanwhile(m)
				time.Sleep(time.Minute)
				m.set("n1", "old", "old")
				if at := locator.Locate("n2", "old"); at != "old" {
					t.Errorf("n2 is dialled at %q", at)
				}
			})
		})
	}
}
