package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxMembers bounds how many addresses the client takes from a node.
	maxMembers = 16
	// askMembersAfter delays the refresh of the member list after the first call, and after a node failed. So a burst of failed
	// calls causes one refresh, and a short-lived command causes none.
	askMembersAfter = time.Second
	// askMembersEvery is how often the member list is refreshed while no node fails.
	askMembersEvery = time.Minute
)

// members is the nodes that the client knows, and which of them calls go to: always the same one, until
// that fails.
type members struct {
	current atomic.Pointer[node]
	ask     chan struct{} // holds one if the client is to ask where the members are
	first   sync.Once     // call
	named   atomic.Bool   // a node has said where the members are

	mu      sync.Mutex
	given   []*node // those of HEXR_ADDR, for good
	learned []*node // the other members, as a node named them last
	order   []*node // in which they are tried, in a circle
	at      int     // where in it current is
}

func newMembers(given []*node, first int) *members {
	m := &members{ask: make(chan struct{}, 1), given: given, order: given, at: first}
	m.current.Store(given[first])
	return m
}

// node returns the one that calls go to.
func (m *members) node() *node {
	m.first.Do(m.askSoon)
	return m.current.Load()
}

func (m *members) askSoon() {
	select {
	case m.ask <- struct{}{}:
	default:
	}
}

// leave makes the next node the one that calls go to, unless another call did so already.
func (m *members) leave(n *node) {
	m.askSoon()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current.Load() == n {
		m.at = (m.at + 1) % len(m.order)
		m.current.Store(m.order[m.at])
	}
}

// count is how many tries it takes to ask every node.
func (m *members) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.order)
}

// learn replaces the learned nodes with those at addrs, and closes the ones that are no longer members. Their unanswered calls
// are retried at another node, as when a node dies.
func (m *members) learn(addrs []string, open func(addr string) (*node, error)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.learned
	m.learned = nil
	var errs []error
	for _, addr := range addrs[:min(len(addrs), maxMembers)] {
		isHere := func(n *node) bool { return n.addr == addr }
		if slices.ContainsFunc(m.given, isHere) || slices.ContainsFunc(m.learned, isHere) {
			continue
		}
		if i := slices.IndexFunc(before, isHere); i >= 0 {
			m.learned = append(m.learned, before[i])
			continue
		}
		n, err := open(addr)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		m.learned = append(m.learned, n)
	}
	m.arrange()
	for _, n := range before {
		if !slices.Contains(m.learned, n) {
			errs = append(errs, n.Close())
		}
	}
	return errors.Join(errs...)
}

// arrange alternates given and learned addresses. So a failed call soon finds a working node, even if the members' advertised
// addresses are unreachable from here, or the given nodes are long gone.
func (m *members) arrange() {
	m.order = m.given
	if len(m.learned) > 0 {
		m.order = nil
		for i := range max(len(m.given), len(m.learned)) {
			m.order = append(m.order, m.given[i%len(m.given)], m.learned[i%len(m.learned)])
		}
	}
	m.at = max(0, slices.Index(m.order, m.current.Load()))
	m.current.Store(m.order[m.at])
}

func (m *members) close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var errs []error
	for _, n := range slices.Concat(m.given, m.learned) {
		errs = append(errs, n.Close())
	}
	return errors.Join(errs...)
}

// followMembers learns where the members are from any node that answers, until ctx ends.
func (c *Client) followMembers(ctx context.Context) {
	var again <-chan time.Time // never, before the first call
	for {
		select {
		case <-c.members.ask:
			select {
			case <-time.After(askMembersAfter):
			case <-ctx.Done():
				return
			}
		case <-again:
		case <-ctx.Done():
			return
		}
		c.refreshMembers(ctx)
		select {
		case <-c.members.ask: // for nodes that failed while it asked
		default:
		}
		again = time.After(askMembersEvery)
	}
}

// refreshMembers asks a node where the members are. A node with an empty disk knows none, and a name for all nodes keeps leading
// to it. So until a node has named members, a client with only that address takes each of its DNS records for one.
func (c *Client) refreshMembers(ctx context.Context) {
	who, err := c.WhoAmI(ctx)
	addrs := who.GetNodes()
	if len(addrs) > 0 {
		c.members.named.Store(true)
	} else if err == nil && len(c.members.given) == 1 && !c.members.named.Load() {
		addrs, _ = lookUp(ctx, c.cfg.resolver, c.members.given[0].addr) // calls report a name that doesn't resolve
	}
	if len(addrs) > 0 {
		_ = c.members.learn(addrs, c.openNode) // an address that is none is left out
	}
}
