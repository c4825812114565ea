package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// tcp is a plain stream layer on loopback: TLS is package cluster's.
type tcp struct{ net.Listener }

func (t tcp) Dial(_, addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// raftTCP is the same for raft's own transport. It dials an address, or a dialTarget.
type raftTCP struct{ net.Listener }

func (raftTCP) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", string(target[strings.Index(string(target), "@")+1:]), timeout)
}

// lossy loses what one node writes to another while lose says so.
type lossy struct {
	net.Conn
	lose func() bool
}

func (c lossy) Write(b []byte) (int, error) {
	if c.lose() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// wires is a node's stream layer in a group.
type wires struct {
	tcp
	link
}

func (w wires) Dial(id, addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := w.tcp.Dial(id, addr, timeout)
	if err != nil {
		return nil, err
	}
	return lossy{conn, func() bool { return w.lost(w.from, addr) }}, nil
}

// link is a node's way to the others.
type link struct {
	*group
	from string
}

// Propose hands a proposal to another node.
func (l link) Propose(ctx context.Context, id, _ string, proposal []byte) ([]byte, error) {
	n := l.node(id)
	if n == nil {
		return nil, refusal.NoLeader
	}
	var p fsmpb.Proposal
	if err := proto.Unmarshal(proposal, &p); err != nil {
		return nil, err
	}
	if l.turned != nil {
		if err := l.turned(&p); err != nil {
			return nil, err
		}
	}
	if l.hold != nil {
		if l.hold(ctx, l.from, &p); ctx.Err() != nil {
			return nil, fmt.Errorf("%w: %w", refusal.UnknownOutcome, ctx.Err())
		}
	}
	reply, err := n.HandlePropose(ctx, l.from, proposal)
	if l.answered != nil {
		l.answered(l.from, reply)
	}
	return reply, err
}

// Status answers for a node to the node that asks.
func (l link) Status(_ context.Context, id, _ string) (PeerStatus, error) {
	n := l.node(id)
	if n == nil {
		return PeerStatus{}, refusal.NoLeader
	}
	if l.asked != nil {
		if err := l.asked(l.from); err != nil {
			return PeerStatus{}, err
		}
	}
	index, term := n.Mark(l.from)
	return PeerStatus{ID: id, Time: n.cfg.Now().UnixNano(), Applied: n.Store().State().Index, LastIndex: n.Status().LastIndex, MarkIndex: index, MarkTerm: term, Members: n.Servers()}, nil
}

func (g *group) lost(from, addr string) bool {
	g.mu.Lock()
	loses := g.loses
	g.mu.Unlock()
	return loses != nil && loses(from, addr)
}
