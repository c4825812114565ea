package client

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
)

const (
	// The flow control windows are fixed. With dynamic windows gRPC sends a ping with every answer, which doubles the reads and
	// writes of a call. A stream still grows its window for a message that doesn't fit.
	streamWindow = 64 << 10
	connWindow   = 1 << 20
)

// channel is a node's gRPC connection.
type channel struct {
	*grpc.ClientConn
	conn   atomic.Pointer[probedConn]  // the newest
	failed atomic.Pointer[unreachable] // why the last dial failed, since gRPC's own error doesn't say; nil if it worked
	users  int                         // calls and streams; the node's mu guards it
}

// newChannel connects with the first call.
func (n *node) newChannel() (_ *channel, err error) {
	ch := &channel{}
	ch.ClientConn, err = grpc.NewClient("passthrough:///"+n.addr,
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return n.dialChannel(ctx, ch) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // the dialer does TLS
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: firstPause, Multiplier: 1.6, MaxDelay: maxPause},
			MinConnectTimeout: 2 * patientWait, // the dialer has its own limit
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 20 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithDisableServiceConfig(), grpc.WithUserAgent(userAgent),
		grpc.WithStaticStreamWindowSize(streamWindow), grpc.WithStaticConnWindowSize(connWindow),
	)
	if err != nil {
		return nil, fmt.Errorf("address %q: %w", n.addr, err)
	}
	return ch, nil
}

func (n *node) dialChannel(ctx context.Context, ch *channel) (net.Conn, error) {
	conn, err := n.dialGRPC(ctx)
	n.dialed(err)
	if err != nil {
		ch.failed.Store(new(asUnreachable(err)))
		n.release(ch, 0) // its calls may have given up
		return nil, err
	}
	probed := &probedConn{Conn: conn}
	ch.conn.Store(probed)
	ch.failed.Store(nil)
	return probed, nil
}

// acquire returns the channel for one call or stream, which must release it.
func (n *node) acquire() (_ *channel, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return nil, status.Error(codes.Canceled, "the connection is closed")
	}
	if n.channel == nil {
		if err := n.budget.paused(n.addr); err != nil {
			return nil, asUnreachable(err)
		}
		if n.channel, err = n.newChannel(); err != nil {
			return nil, err
		}
	}
	n.channel.users++
	return n.channel, nil
}

// release closes a channel that cannot connect once it has no users. gRPC would redial it forever, and a fleet's dials must come
// only from calls, which are paced. A successful dial is not enough: a node that is stopping completes the handshake, and then hangs up.
func (n *node) release(ch *channel, users int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	ch.users -= users
	cannotConnect := ch.failed.Load() != nil || ch.GetState() == connectivity.TransientFailure
	if ch == n.channel && cannotConnect {
		n.closeIdleChannel()
	}
}

// closeIdleChannel requires n.mu.
func (n *node) closeIdleChannel() {
	if ch := n.channel; ch != nil && ch.users == 0 {
		n.channel = nil
		n.running.Go(func() { _ = ch.Close() })
	}
}
