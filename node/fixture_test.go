package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/seal"
)

const agentID = "spiffe://hexr.cloud/agent/acme/bot/main"

// group is nodes in one process, over real sockets and disks.
type group struct {
	t      *testing.T
	keys   *seal.Keyring
	dir    string
	limit  Limits
	late   time.Duration // Timers.LateAnswer
	timers Timers        // zero fields: raft's as in production, since shorter ones make a busy machine lose its leaders
	log    *record

	joinedAfter uint64
	auditKey    []byte
	opened      func(*Node)                 // is called between Open and Start; nil: nothing is
	receives    func()                      // is called while a node receives a snapshot; nil: nothing is
	space       func() (free, total uint64) // of every node's disk; nil: there is plenty
	free        atomic.Pointer[uint64]      // what every node reports as its free space

	mu       sync.Mutex
	off      map[string]time.Duration                                  // by which a node's clock is wrong
	flickers string                                                    // whose clock is right at every second reading
	readings int                                                       // of that clock
	hold     func(ctx context.Context, from string, p *fsmpb.Proposal) // nil: proposals go through at once
	turned   func(p *fsmpb.Proposal) error                             // away, by who should lead; nil: nobody is
	asked    func(from string) error                                   // what is wrong with who asks; nil: nothing
	answered func(from string, reply []byte)                           // nil: answers come at once
	loses    func(from, addr string) bool                              // what a node writes to another is lost; nil: nothing
	disk     func(id string, logs raft.LogStore) raft.LogStore         // what a node's log is written to; nil: as it is
	nodes    map[string]*Node
	addrs    map[string]string
	lis      map[string]*wires
}

func newGroup(t *testing.T) *group {
	t.Helper()
	keys, err := seal.NewKeyring([16]byte{1})
	if err != nil {
		t.Fatal(err)
	}
	g := &group{t: t, keys: keys, log: &record{}, dir: t.TempDir(), off: map[string]time.Duration{}, nodes: map[string]*Node{}, addrs: map[string]string{}, lis: map[string]*wires{}}
	t.Cleanup(func() {
		for _, l := range g.lis {
			_ = l.Close() // raft waits for who connects to a node that ended, and is in its backlog
		}
		for id := range g.addrs {
			g.stop(id)
		}
	})
	return g
}

func (g *group) offset(id string) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if id == g.flickers {
		if g.readings++; g.readings%2 == 1 {
			return 0
		}
	}
	return g.off[id]
}

// shift makes nodes' clocks wrong, all at once.
func (g *group) shift(by time.Duration, ids ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, id := range ids {
		g.off[id] = by
	}
}

func (g *group) node(id string) *Node {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.nodes[id]
}

func (g *group) config(id string, joining bool) Config {
	w := g.listen(id)
	c := Config{
		ID: id, Dir: filepath.Join(g.dir, id), Address: g.addrs[id], Keys: g.keys,
		InstallKeys: func([]byte) error { return nil }, ExportKeys: g.keys.Export,
		Stream: w, Peers: link{g, id}, Logger: slog.New(slog.NewTextHandler(g.log, nil)), Joining: joining, Limits: g.limit,
		Now:    func() time.Time { return time.Now().Add(g.offset(id)) },
		Timers: g.timers, JoinedAfter: g.joinedAfter, AuditKey: g.auditKey,
	}
	if g.space != nil {
		c.Vitals = vitals.NewOwn(g.space, c.Logger)
	}
	c.Timers.LateAnswer = g.late
	if g.receives != nil {
		c.InstallKeys = func([]byte) error { g.receives(); return nil }
	}
	or(&c.Timers.RollbackWait, time.Second)
	return c
}

// found begins a cluster in the directory of a node, unless it holds one.
func (g *group) found(c Config) {
	g.t.Helper()
	if exists, err := HasState(c.Dir); err != nil || exists {
		g.must(err)
		return
	}
	g.must(BeginCluster(c, &fsmpb.Access{
		Caller: "spiffe://hexr.cloud/hexr/operator/ann", Svid: fsmpb.SVIDKind_SVID_KIND_X509, Expires: math.MaxInt64, RequestId: make([]byte, 16),
		Op: &fsmpb.Access_Bootstrap{Bootstrap: &fsmpb.Bootstrap{
			TrustDomain: "hexr.cloud", Member: &fsmpb.Member{Id: c.ID, Address: c.Address, AuditKey: make([]byte, 32)},
		}},
	}))
}

func (g *group) start(id string, bootstrap, joining bool) *Node {
	g.t.Helper()
	if err := os.MkdirAll(filepath.Join(g.dir, id), 0o700); err != nil {
		g.t.Fatal(err)
	}
	c := g.config(id, joining)
	if bootstrap {
		g.found(c)
	}
	n, err := Open(c)
	if err != nil {
		g.t.Fatal(err)
	}
	if g.opened != nil {
		g.opened(n)
	}
	if g.disk != nil {
		n.raftLog.LogStore = g.disk(id, n.raftLog.LogStore)
	}
	g.mu.Lock()
	g.nodes[id] = n
	g.mu.Unlock()
	if err := n.Start(); err != nil {
		g.t.Fatal(err)
	}
	if bootstrap {
		// Raft would wait for its timer.
		g.must(n.raft.Load().StartElection(id, c.Address))
		g.until("the cluster to begin", func() bool { return n.Leads() && !n.Report().CatchingUp }) // which appends an entry
	}
	return n
}

func (g *group) stop(id string) {
	g.mu.Lock()
	n := g.nodes[id]
	delete(g.nodes, id)
	g.mu.Unlock()
	if l := g.lis[id]; l != nil {
		_ = l.Close()
	}
	if n != nil {
		_ = n.Close()
	}
}

// countSnapshots counts the snapshots that are sent to the nodes that start from now on.
func (g *group) countSnapshots() *atomic.Int64 {
	var received atomic.Int64
	g.receives = func() { received.Add(1) }
	return &received
}

// three makes a group of three voters.
func three(t *testing.T, limit Limits) *group {
	t.Helper()
	g := newGroup(t)
	g.limit = limit
	g.voters()
	return g
}

// steady starts three voters whose raft timers outlast patience, so n1 stays the leader even on a busy machine.
func (g *group) steady() *group {
	g.t.Helper()
	g.timers.Heartbeat, g.timers.Election, g.timers.Lease = 2*patience, 2*patience, 2*patience
	g.voters()
	g.until("all nodes to have the whole log", func() bool {
		last := g.node("n1").Report().LastIndex
		return g.node("n2").Report().LastIndex >= last && g.node("n3").Report().LastIndex >= last
	})
	return g
}

// voters starts three.
func (g *group) voters() {
	g.t.Helper()
	g.start("n1", true, false)
	for _, id := range []string{"n2", "n3"} {
		g.start(id, false, true)
		g.add(id)
	}
}

// add makes a node a voter.
func (g *group) add(id string) {
	g.t.Helper()
	g.admit(id)
	g.promote(id)
}

func (g *group) promote(id string) {
	g.t.Helper()
	g.changed("promote "+id, func(leader *Node) error {
		return leader.AddVoter(g.t.Context(), id, g.addrs[id], leader.Store().State().Configuration.GetIndex())
	})
}

// admit makes a node a member that does not vote, and waits until it has caught up.
func (g *group) admit(id string) {
	g.t.Helper()
	accesses := []*fsmpb.Access{{
		Caller: "spiffe://hexr.cloud/hexr/operator/ann", Svid: fsmpb.SVIDKind_SVID_KIND_X509, Expires: math.MaxInt64,
		Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "join_without_token", Value: "true"}},
	}, {
		Caller: "spiffe://hexr.cloud/hexr/node/" + id, Svid: fsmpb.SVIDKind_SVID_KIND_NONE,
		Op: &fsmpb.Access_Join{Join: &fsmpb.Join{Address: g.addrs[id], AuditKey: make([]byte, 32)}},
	}}
	var outcome fsmpb.Outcome
	g.changed("admit "+id, func(leader *Node) error {
		results, _, err := leader.Do(g.t.Context(), accesses) // again under the same request id
		if err == nil {
			outcome = results[1].GetOutcome()
		}
		return err
	})
	if outcome != fsmpb.Outcome_OUTCOME_GRANTED && outcome != fsmpb.Outcome_OUTCOME_REPLAYED {
		g.t.Fatal(outcome)
	}
	g.changed("add "+id, func(leader *Node) error { return leader.AddNonvoter(g.t.Context(), id, g.addrs[id]) })
	g.until(id+" to catch up", func() bool { return g.node(id).Store().State().Index >= g.leader().Store().State().Index })
}

// changed makes a change at whoever leads: leadership may move on a busy machine.
func (g *group) changed(what string, change func(leader *Node) error) {
	g.t.Helper()
	g.until(what, func() bool { return change(g.leader()) == nil })
}

// until waits for a condition, for at most two minutes.
func until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

func (g *group) until(what string, ok func() bool) {
	g.t.Helper()
	until(g.t, what, ok)
}

func (g *group) leader() *Node {
	g.t.Helper()
	var leader *Node
	g.until("a leader", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		for id, n := range g.nodes {
			if at, _ := n.Leader(); at == id {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

func (g *group) follower() *Node {
	g.t.Helper()
	if n := g.node("n2"); n != g.leader() {
		return n
	}
	return g.node("n3")
}

func (g *group) put(n *Node, path string) error { return g.do(n, putOf(path)) }

func putOf(path string) *fsmpb.Access {
	digest := sha256.Sum256([]byte(path))
	return &fsmpb.Access{RequestDigest: digest[:], Op: &fsmpb.Access_Put{Put: &fsmpb.Put{
		Path: path, Scope: "spiffe://hexr.cloud/agent/acme/bot/*", Sealed: []byte("sealed value of " + path), Size: 1,
	}}}
}

func (g *group) get(n *Node, path string) error {
	return g.do(n, &fsmpb.Access{Op: &fsmpb.Access_Get{Get: &fsmpb.Get{Path: path}}})
}

func (g *group) do(n *Node, a *fsmpb.Access) error {
	asAgent(a)
	result, err := g.decide(n, a)
	if o := result.GetOutcome(); err == nil && o != fsmpb.Outcome_OUTCOME_GRANTED && o != fsmpb.Outcome_OUTCOME_REPLAYED {
		return fmt.Errorf("outcome %s", o)
	}
	return err
}

// decide puts an access through the log. A busy machine can lose its leader at any time, and take seconds to elect the
// next. So decide tries again under the same request id, as clients do, for up to a minute.
func (g *group) decide(n *Node, a *fsmpb.Access) (*fsmpb.Result, error) {
	ctx, cancel := context.WithTimeout(g.t.Context(), time.Minute)
	defer cancel()
	for {
		a.Salt, a.Seen = nil, 0
		results, _, err := n.Do(ctx, []*fsmpb.Access{a})
		if err == nil {
			return results[0], nil
		}
		if ctx.Err() != nil || !errors.Is(err, refusal.UnknownOutcome) && !errors.Is(err, refusal.NoLeader) {
			return nil, err
		}
	}
}

func asAgent(a *fsmpb.Access) {
	a.Caller, a.Svid = agentID, fsmpb.SVIDKind_SVID_KIND_X509
	a.Expires = time.Now().Add(time.Hour).UnixNano()
}

func (g *group) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// agree says that all nodes come to hold the same rows.
func (g *group) agree() {
	g.t.Helper()
	size := g.leader().Store().State().Size
	want, err := g.leader().Store().Root(size)
	g.must(err)
	for id := range g.addrs {
		n := g.node(id)
		g.until(id+" to have the rows", func() bool { return n.Store().State().Size >= size })
		if got, err := n.Store().Root(size); err != nil || got != want {
			g.t.Errorf("%s holds another root: %v", id, err)
		}
	}
}

// record keeps what the nodes log.
type record struct {
	mu   sync.Mutex
	text strings.Builder
}

func (r *record) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.Write(p)
}

func (r *record) holds(s string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Contains(r.text.String(), s)
}
