package cluster

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/keepalive"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// link is the gRPC connection to one node. It is replaced before an SVID at either end expires,
// which would cut off calls half-way. The next call uses a new link; the old one closes after its
// last call.
type link struct {
	*grpc.ClientConn
	epoch   Epoch        // that this node introduced itself with
	calls   int          // in progress
	retired bool         // closes after the last call
	renewAt atomic.Int64 // unix nanoseconds; 0: not connected yet
}

// Windows that do not adapt save a ping for each answer (see api).
const (
	streamWindow = 4 << 20
	connWindow   = 16 << 20
)

// connected schedules the link's renewal for when three quarters of the remaining life of the other node's SVID are over. That node
// renews its SVID at half of its life, so it has a new one by then.
func (l *link) connected(c *Conn) {
	now := time.Now()
	at := now.Add(c.peer.NotAfter.Sub(now) * 3 / 4).UnixNano()
	if !l.renewAt.CompareAndSwap(0, at) && at < l.renewAt.Load() {
		l.renewAt.Store(at)
	}
}

func (l *link) due() bool {
	at := l.renewAt.Load()
	return at != 0 && time.Now().UnixNano() > at
}

// renew retires all links at each change of this node's SVID or its trust bundles.
func (p *Peers) renew(updated <-chan struct{}) {
	for {
		select {
		case <-updated:
		case <-p.done:
			return
		}
		updated = p.cfg.TLS.Updated()
		p.mu.Lock()
		for t := range p.links {
			p.retire(t)
		}
		p.mu.Unlock()
	}
}

func (p *Peers) retire(t target) {
	l := p.links[t]
	delete(p.links, t)
	if l.retired = true; l.calls == 0 {
		_ = l.Close()
	}
}

// take returns a link for one call. give must be called after it.
func (p *Peers) take(t target) (*link, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, refusal.NotReached.With("the node is shutting down")
	}
	l := p.links[t]
	// gRPC reports nothing more about a link that has failed, until it works again. A new link fails at once if the node is down.
	if l != nil && (l.due() || l.epoch != p.cfg.Introduction.Epoch() || l.GetState() == connectivity.TransientFailure) {
		p.retire(t)
		l = nil
	}
	if l == nil {
		if len(p.links) >= maxPeers {
			for old := range p.links { // members change rarely: any will do
				p.retire(old)
				break
			}
		}
		var err error
		if l, err = p.newLink(t); err != nil {
			return nil, err
		}
		p.links[t] = l
	}
	l.calls++
	return l, nil
}

func (p *Peers) give(l *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l.calls--; l.calls == 0 && l.retired {
		_ = l.Close()
	}
}

func (p *Peers) newLink(t target) (*link, error) {
	l := &link{epoch: p.cfg.Introduction.Epoch()}
	c, err := grpc.NewClient("passthrough:///"+t.addr,
		grpc.WithContextDialer(p.conns.tcp.dial),
		grpc.WithTransportCredentials(dialCredentials{conns: p.conns, nodeID: t.id, connected: l.connected}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, MaxDelay: time.Second},
			MinConnectTimeout: dialTimeout,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: silenceLimit}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxReply), grpc.MaxCallSendMsgSize(MaxMessage)),
		grpc.WithDisableServiceConfig(),
		grpc.WithNoProxy(), // a node may have HTTPS_PROXY for its KMS
		grpc.WithStaticStreamWindowSize(streamWindow), grpc.WithStaticConnWindowSize(connWindow),
	)
	if err != nil {
		return nil, fmt.Errorf("dial node: %w", err)
	}
	l.ClientConn = c
	return l, nil
}

// ready returns a client once there is a connection. If it fails, nothing was sent for certain.
func ready(ctx context.Context, c *link) (clusterpb.PeerClient, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	for {
		state := c.GetState()
		switch state {
		case connectivity.Ready:
			return clusterpb.NewPeerClient(c), nil
		case connectivity.Idle:
			c.Connect()
		case connectivity.Connecting: // wait
		case connectivity.TransientFailure, connectivity.Shutdown:
			return nil, refusal.NotReached
		}
		if !c.WaitForStateChange(ctx, state) {
			return nil, refusal.NotReached.With("the node did not respond in time")
		}
	}
}
