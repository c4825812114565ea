package client

import (
	"context"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

const (
	// The flow control windows are fixed. With dynamic windows gRPC sends a ping with every answer, which doubles the reads and
	// writes of a call. A stream still grows its window for a message that doesn't fit.
	streamWindow = 64 << 10
	connWindow   = 1 << 20
)

// newChannel speaks gRPC over a link. gRPC gets no other connection, so its own dialing and backoff play no part.
func newChannel(l *link) (*grpc.ClientConn, error) {
	var taken atomic.Bool
	return grpc.NewClient("passthrough:///"+url.PathEscape(l.node.addr),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if taken.Swap(true) {
				l.retire()
				return nil, net.ErrClosed
			}
			return l, nil
		}),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // the link has TLS
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 20 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithDisableServiceConfig(),
		grpc.WithStaticStreamWindowSize(streamWindow), grpc.WithStaticConnWindowSize(connWindow),
	)
}

// Invoke makes a gRPC call. gRPC's own pings are at least ten seconds apart, so if the call takes long, it probes the connection.
func (l *link) Invoke(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	l.hold()
	defer l.release()
	defer time.AfterFunc(probeAfter, l.checkGRPC).Stop()
	var to peer.Peer
	err := l.channel.Invoke(ctx, method, req, reply, append(opts, grpc.Peer(&to))...)
	if err != nil && to.Addr == nil {
		return l.neverSent(err)
	}
	return err
}

// NewStream begins a gRPC call that streams.
func (l *link) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	l.hold()
	release := sync.OnceFunc(l.release)
	stream, err := l.channel.NewStream(ctx, desc, method, append(opts, grpc.OnFinish(func(error) { release() }))...)
	if err != nil {
		defer release()
		return nil, l.neverSent(err)
	}
	return stream, nil
}

// neverSent is the error of a call that gRPC did not send. That is unreachable if the link is to blame.
func (l *link) neverSent(err error) error {
	if status.Code(err) == codes.Unavailable || l.ctx.Err() != nil {
		return asUnreachable(err)
	}
	return err
}
