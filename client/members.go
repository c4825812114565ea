package client

import (
	"context"
	"errors"
	"math/rand/v2"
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
	ask     chan struct{}            // holds one if the client is to ask where the members are
	first   sync.Once                // call
	named   atomic.Pointer[[]string] // the members, as a node named them last; nil: none has
	// failures counts the proven addresses that were left since a call was served, or an unproven address was left.
	failures atomic.Int32

	mu      sync.Mutex
	given   []*node // those of HEXR_ADDR, for good
	learned []*node // the other members, as a node named them last
	order   []*node // current, then the others, the one that was left longest ago first
}

func newMembers(given []*node) *members {
	m := &members{ask: make(chan struct{}, 1), given: given, order: slices.Clone(given)}
	for _, n := range given {
		n.proven.Store(true)
	}
	m.current.Store(given[0])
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

// leave sends calls to another node than n, unless another call did so already. The members' own addresses may be firewalled,
// and each then costs a timeout. So only one unproven address follows each round of the proven ones.
func (m *members) leave(n *node) {
	m.moveOn(n, func() int {
		if n.proven.Load() {
			m.failures.Add(1)
		} else {
			m.failures.Store(0)
		}
		inRound := int(m.failures.Load()) < m.countProven()
		return slices.IndexFunc(m.order, func(next *node) bool { return next.proven.Load() == inRound })
	})
}

// skip is leave for a caller that wants the answer of every node.
func (m *members) skip(n *node) { m.moveOn(n, func() int { return 0 }) }

// moveOn puts n last, if it is current. choose then returns the position of the next node, while mu is held.
func (m *members) moveOn(n *node, choose func() int) {
	m.askSoon()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current.Load() == n {
		m.order = append(m.order[1:], n)
		m.use(choose())
	}
}

// use makes the node at that position current, or with -1 the first. Its caller holds mu.
func (m *members) use(at int) {
	if at > 0 {
		m.order = slices.Concat(m.order[at:at+1], m.order[:at], m.order[at+1:])
	}
	if n := m.order[0]; m.current.Swap(n) != n {
		n.hungUp.Store(false)
	}
}

// startAt sends calls to addr, if the client knows it.
func (m *members) startAt(addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.use(slices.IndexFunc(m.order, func(n *node) bool { return n.addr == addr }))
}

// returnTo sends calls back to an address that has connected late, if they are now waiting to connect elsewhere.
func (m *members) returnTo(addr string) {
	if n := m.current.Load(); n.addr != addr && n.isConnecting() {
		m.startAt(addr)
		n.abandonAttempts()
	}
}

// served records that the cluster works, so the next failure starts a new round. It closes the idle connections to the
// nodes that the client has left. Doing so earlier would cost a handshake for each try during an election.
func (m *members) served() {
	m.failures.Store(0)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, left := range m.order[1:] {
		left.closeIdle()
	}
}

// spread chooses any proven address if the client has to reconnect anyway, as after its SVID expired. So a node that was
// restarted gets its share of a fleet again.
func (m *members) spread() {
	if !m.current.Load().hungUp.CompareAndSwap(true, false) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, at := range rand.Perm(len(m.order)) {
		if m.order[at].proven.Load() {
			m.use(at)
			return
		}
	}
}

// dependsOn reports whether n is the only proven address.
func (m *members) dependsOn(n *node) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return n.proven.Load() && m.countProven() == 1
}

func (m *members) countProven() (count int) {
	for _, n := range m.order {
		if n.proven.Load() {
			count++
		}
	}
	return count
}

// others returns the nodes except n, in the order in which to try them.
func (m *members) others(n *node) []*node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.order), func(other *node) bool { return other == n })
}

// count is how many addresses the client knows.
func (m *members) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.order)
}

// learn replaces the learned nodes with those at addrs, and closes the ones that are no longer members. Their unanswered calls
// are retried at another node, as when a node dies.
func (m *members) learn(addrs []string, open func(addr string) (*node, error)) error {
	removed, err := m.replaceLearned(addrs, open)
	return errors.Join(err, closeAll(removed))
}

func (m *members) replaceLearned(addrs []string, open func(addr string) (*node, error)) (removed []*node, _ error) {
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
		m.learned, m.order = append(m.learned, n), append(m.order, n)
	}
	m.order = slices.DeleteFunc(m.order, func(n *node) bool { return !slices.Contains(m.given, n) && !slices.Contains(m.learned, n) })
	m.use(0)
	return slices.DeleteFunc(before, func(n *node) bool { return slices.Contains(m.learned, n) }), errors.Join(errs...)
}

func (m *members) close() error {
	m.mu.Lock()
	all := slices.Concat(m.given, m.learned)
	m.mu.Unlock()
	return closeAll(all)
}

// closeAll waits for the nodes' attempts to connect, which may need members.mu.
func closeAll(nodes []*node) error {
	var errs []error
	for _, n := range nodes {
		errs = append(errs, n.Close())
	}
	return errors.Join(errs...)
}

// MemberAddrs returns the addresses that the members advertise, for Config.MemberAddrs of a later client. It makes no call.
// The client learns them at its login, or else about a second after its first call. Until then the result is nil.
func (c *Client) MemberAddrs() []string {
	if named := c.members.named.Load(); named != nil {
		return slices.Clone(*named)
	}
	return nil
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
		if !c.pacer.overloaded() { // the list can wait, and asking may cost a handshake
			_ = c.refreshMembers(ctx)
		}
		select {
		case <-c.members.ask: // for nodes that failed while it asked
		default:
		}
		again = time.After(askMembersEvery)
	}
}

// refreshMembers asks a node where the members are. A node with an empty disk knows none, and a name for all nodes keeps leading
// to it. So until a node has named members, a client with only that address takes each of its DNS records for one.
func (c *Client) refreshMembers(ctx context.Context) error {
	who, err := c.WhoAmI(ctx)
	addrs := who.GetNodes()
	if len(addrs) > 0 {
		c.members.named.Store(new(addrs))
	} else if err == nil && len(c.members.given) == 1 && c.members.named.Load() == nil {
		addrs, _ = c.lookUp(ctx, c.members.given[0].addr) // calls report a name that doesn't resolve
	}
	if len(addrs) > 0 {
		_ = c.members.learn(shuffled(addrs), c.openNode) // an address that is none is left out
	}
	return err
}
