package overload

import (
	"context"
	"sync"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// ErrShed is a ResourceExhausted, which Go clients return to their caller. After an Unavailable, they would try twenty times, at node
// after node.
var ErrShed = refusal.New(codes.ResourceExhausted, "SHEDDING", "this node is overloaded, and nothing was applied: retry later")

// Gate counts the accesses that a node's tenants have in flight, and bounds them while the node sheds. It is safe for concurrent use.
type Gate struct {
	shortOfCPU func() bool

	mu       sync.Mutex
	byTenant map[string]int // accesses in flight, of the tenants that have any
	facts    facts
	verdict  verdict
}

// NewGate returns a Gate that admits everything until it runs.
func NewGate(shortOfCPU func() bool) *Gate {
	return &Gate{shortOfCPU: shortOfCPU, byTenant: map[string]int{}}
}

// Run decides at each tick whether to shed, until ctx ends. It calls shedding at each tick at which the answer is yes.
func (g *Gate) Run(ctx context.Context, hasLeader func() bool, shedding func()) {
	for sleep.For(ctx, tick) {
		leaderless := !hasLeader()
		g.mu.Lock()
		g.facts.leaderless, g.facts.shortOfCPU = leaderless, g.shortOfCPU()
		g.verdict, g.facts = decide(g.verdict, g.facts), facts{inFlight: g.facts.inFlight}
		g.mu.Unlock()
		if g.Sheds() {
			shedding()
		}
	}
}

// Sheds reports whether the bound applies.
func (g *Gate) Sheds() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.verdict.bound > 0
}

// Share is one tenant's part of a Gate. The zero Share is for callers without a tenant. It counts nothing, and admits everything.
type Share struct {
	gate   *Gate
	tenant string
}

// ShareOf returns the zero Share for the tenant "", and if g is nil.
func (g *Gate) ShareOf(tenant string) Share {
	if g == nil || tenant == "" {
		return Share{}
	}
	return Share{g, tenant}
}

// Admits reports whether a call may begin. Beyond the bound, a tenant may still have an equal part of it. A caller that has nothing
// in flight may take its tenant to twice that, so that one busy agent does not lock out the tenant's others.
func (s Share) Admits(callerIsIdle bool) bool {
	g := s.gate
	if g == nil {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	bound := g.verdict.bound
	if bound == 0 || g.facts.inFlight < bound {
		return true
	}
	part := max(1, bound/len(g.byTenant))
	if callerIsIdle {
		part *= 2
	}
	if g.byTenant[s.tenant] < part {
		return true
	}
	g.facts.refused++
	return false
}

// Add counts n more accesses in flight, or fewer if n is negative.
func (s Share) Add(n int) {
	g := s.gate
	if g == nil || n == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.facts.inFlight += n
	if g.byTenant[s.tenant] += n; g.byTenant[s.tenant] == 0 {
		delete(g.byTenant, s.tenant)
	}
}

// Record counts n accesses as served, or else as lost.
func (s Share) Record(n int, served bool) {
	g := s.gate
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if served {
		g.facts.served += n
	} else {
		g.facts.lost += n
	}
}
