package client

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// frequentCalls are less than this apart.
const frequentCalls = 20 * time.Millisecond

// node is one address, and the client's connections to it: a session for small, frequent calls, and gRPC for all others.
type node struct {
	addr    string
	dial    dialer
	records records
	ctx     context.Context // ends the links
	cancel  context.CancelFunc
	running sync.WaitGroup
	proven  atomic.Bool // the address was given, or has led to a node
	hungUp  atomic.Bool // the node has closed an idle session

	mu         sync.Mutex
	links      [protocols]*link // that new calls use
	lastShared time.Time        // see channelSuffices
}

func newNode(ctx context.Context, addr string, dial dialer) *node {
	n := &node{addr: addr, dial: dial}
	n.ctx, n.cancel = context.WithCancel(ctx)
	return n
}

// close ends the connections and the calls on them.
func (n *node) close() {
	n.mu.Lock() // no link begins after this
	n.cancel()
	n.mu.Unlock()
	n.running.Wait()
}

// isDown reports whether nothing listens at the address. An unproven one may just be firewalled.
func (n *node) isDown() bool { return n.proven.Load() && !n.records.mayListen() }

// unreachable is the error for an address that gave no connection. Without a cause, it says how far the attempts have got.
func (n *node) unreachable(cause error) error {
	return unreachable{n.addr + ": " + asUnreachable(cmp.Or(cause, n.records.why())).why}
}

// link returns nil if there is no connection of that protocol.
func (n *node) link(p protocol) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[p]
}

// responsiveLink is link, but returns nil for a connection whose probe is late.
func (n *node) responsiveLink(p protocol) *link {
	if l := n.link(p); l != nil && l.late.Load() == nil {
		return l
	}
	return nil
}

// adopt takes ownership of a new connection, and sends calls over it. It returns nil if the node is closed.
// The link calls replace if it falls silent.
func (n *node) adopt(conn net.Conn, p protocol, replace func(*link)) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &link{Conn: conn, node: n, protocol: p, replace: replace}
	if n.ctx.Err() != nil || l.open() != nil {
		_ = conn.Close()
		return nil
	}
	l.ctx, l.end = context.WithCancel(n.ctx)
	n.running.Go(l.run)
	n.proven.Store(true)
	n.setLink(p, l)
	return l
}

// setLink requires n.mu. The link before closes with its last call.
func (n *node) setLink(p protocol, l *link) {
	if old := n.links[p]; old != nil && old.users == 0 {
		old.end()
	}
	n.links[p] = l
}

// closeIdle closes the connections that carry no call or stream. It does not wait for that.
func (n *node) closeIdle() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.links {
		if l != nil && l.users == 0 {
			n.setLink(l.protocol, nil)
		}
	}
}

// channelSuffices reports whether a call had better share a watch's connection than open a session, which pays for its handshake
// only with frequent calls. That halves the handshakes of a fleet that moves to another node.
func (n *node) channelSuffices() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	inUse := n.links[protoGRPC] != nil && n.links[protoGRPC].users > 0
	if n.links[protoSession] != nil || !inUse || time.Since(n.lastShared) < frequentCalls {
		return false
	}
	n.lastShared = time.Now()
	return true
}
