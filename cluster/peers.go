package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
)

const (
	dialTimeout = 2 * time.Second
	// silenceLimit is how long data sent to a node may stay unacknowledged by TCP. Then the connection closes, and the next call makes
	// a new one.
	silenceLimit = 3 * time.Second
	// MaxMessage is the largest request that a node takes from another.
	MaxMessage = 16 << 20
	maxReply   = 72 << 20 // a leader's values: the rules release less in one entry
	maxPeers   = 64
)

// PeersConfig configures Peers.
type PeersConfig struct {
	TLS          TLS
	Introduction Introduction
	// Locate returns a node's current address, given the one in raft's configuration. If Locate is nil, that address is used.
	Locate func(id, addr string) string
}

// Peers calls the Peer service of other nodes, over one connection to each.
type Peers struct {
	cfg   PeersConfig
	conns *connections

	mu     sync.Mutex
	links  map[target]*link
	closed bool

	done chan struct{}
	wg   sync.WaitGroup
}

type target struct{ id, addr string }

// NewPeers connects to no node yet: the first call does.
func NewPeers(c PeersConfig) *Peers {
	p := &Peers{
		cfg: c, conns: newConnections(c.TLS, nil, c.Introduction, newRoom(Limits{}.withDefaults(), nil)), links: map[target]*link{}, done: make(chan struct{}),
	}
	updated := c.TLS.Updated()
	p.wg.Go(func() { p.renew(updated) })
	return p
}

// Close closes all connections, and waits.
func (p *Peers) Close() error {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil
	}
	p.closed = true
	var errs []error
	for _, l := range p.links {
		errs = append(errs, l.Close())
	}
	clear(p.links)
	p.mu.Unlock()
	close(p.done)
	p.conns.close()
	p.wg.Wait()
	return errors.Join(errs...)
}

// call makes one RPC, and returns the other node's refusal unchanged. If the connection breaks during the call, the outcome is
// unknown.
func call[Req, Resp any](ctx context.Context, p *Peers, t target,
	method func(clusterpb.PeerClient, context.Context, Req, ...grpc.CallOption) (Resp, error), req Req,
) (Resp, error) {
	var none Resp
	if t.id != "" && p.cfg.Locate != nil {
		t.addr = p.cfg.Locate(t.id, t.addr)
	}
	l, err := p.take(t)
	if err != nil {
		return none, err
	}
	defer p.give(l)
	client, err := ready(ctx, l)
	if err != nil {
		return none, err
	}
	resp, err := method(client, ctx, req)
	return resp, fromStatus(err)
}

// Reach returns an error unless something accepts TCP connections at addr.
func (p *Peers) Reach(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := p.conns.tcp.dial(ctx, addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// Propose hands a proposal to a node that should lead.
func (p *Peers) Propose(ctx context.Context, id, addr string, proposal []byte) ([]byte, error) {
	resp, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.Propose, &clusterpb.ProposeRequest{Proposal: proposal})
	return resp.GetReply(), err
}

// Join asks any node at that address to admit this node.
func (p *Peers) Join(ctx context.Context, addr string, req *clusterpb.JoinRequest) (*clusterpb.JoinResponse, error) {
	return call(ctx, p, target{"", addr}, clusterpb.PeerClient.Join, req)
}

// Enter asks a node to add this one to raft; an empty ID means any node.
func (p *Peers) Enter(ctx context.Context, id, addr string, req *clusterpb.EnterRequest) error {
	_, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.Enter, req)
	return err
}

// Status asks a node where it stands, and what it knows of this one.
func (p *Peers) Status(ctx context.Context, id, addr string) (*clusterpb.StatusResponse, error) {
	return call(ctx, p, target{id, addr}, clusterpb.PeerClient.Status, &clusterpb.StatusRequest{})
}

// Root asks a node for the root of its audit tree at a size.
func (p *Peers) Root(ctx context.Context, id, addr string, size uint64) ([]byte, error) {
	resp, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.Root, &clusterpb.RootRequest{Size: size})
	return resp.GetRoot(), err
}

// Change asks a node that should lead for a change of the configuration.
func (p *Peers) Change(ctx context.Context, id, addr string, req *clusterpb.ChangeRequest) error {
	_, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.Change, req)
	return err
}

// CheckRemoval asks a node that should lead whether the cluster survives the
// removal of a member, and how many were removed before.
func (p *Peers) CheckRemoval(ctx context.Context, id, addr, nodeID string) (removed uint64, err error) {
	resp, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.CheckRemoval, &clusterpb.CheckRemovalRequest{NodeId: nodeID})
	return resp.GetRemoved(), err
}

// Key asks a node for one key of the keyring.
func (p *Peers) Key(ctx context.Context, id, addr, kind string, keyID uint32) ([]byte, error) {
	resp, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.Key, &clusterpb.KeyRequest{Kind: kind, KeyId: keyID})
	return resp.GetKey(), err
}

// KeyUse asks a node what it still has under old storage keys.
func (p *Peers) KeyUse(ctx context.Context, id, addr string) ([]*clusterpb.StorageKeyUse, error) {
	resp, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.KeyUse, &clusterpb.KeyUseRequest{})
	return resp.GetKeys(), err
}

// Sign asks a node for its signature of a checkpoint.
func (p *Peers) Sign(ctx context.Context, id, addr string, req *clusterpb.SignRequest) ([]byte, error) {
	resp, err := call(ctx, p, target{id, addr}, clusterpb.PeerClient.Sign, req)
	return resp.GetNote(), err
}
