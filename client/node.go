package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	maxMessage = 16 << 20
	// The flow control windows are fixed. With dynamic windows gRPC sends a ping with every answer, which doubles the reads and
	// writes of a call. A stream still grows its window for a message that doesn't fit.
	streamWindow = 64 << 10
	connWindow   = 1 << 20

	// maxSessionRequest bounds a request in the session, which has no flow control of its own.
	// Larger ones go over gRPC.
	maxSessionRequest = 16 << 10
	// After a dial failed, calls fail at once until firstDialPause after its start. Each further failure doubles
	// that, up to maxDialPause.
	firstDialPause = 50 * time.Millisecond
	maxDialPause   = time.Second
)

// sessionMethods are called in the session: what agents and brokers call often.
var sessionMethods = map[string]bool{
	hexrv1.Vault_Get_FullMethodName: true, hexrv1.Vault_Put_FullMethodName: true, hexrv1.Vault_Describe_FullMethodName: true,
	hexrv1.Vault_Use_FullMethodName: true,
}

// errUseGRPC says that the session doesn't take a call. Nothing of it was sent.
var errUseGRPC = errors.New("this call goes over gRPC")

// node is the client's connections to one node: a session for small, frequent calls, and gRPC
// for all others. Both connect at the first call, and connect again after they broke.
type node struct {
	*grpc.ClientConn
	addr     string
	dial     dialer          // of sessions
	ctx      context.Context // ends the session
	cancel   context.CancelFunc
	running  sync.WaitGroup
	noGRPC   atomic.Pointer[unreachable] // why gRPC's last dial failed
	grpcConn atomic.Pointer[probedConn]  // gRPC's newest connection
	proven   atomic.Bool                 // the address was given, or has led to a node
	listens  atomic.Bool                 // the last dial met a node, or what may be a load balancer

	mu           sync.Mutex
	session      *session
	retryDial    time.Time // the session's dial failed, and its calls fail until then; or zero
	dialFailures int       // in a row
}

func newNode(ctx context.Context, addr string, dialGRPC, dialSession dialer) (*node, error) {
	n := &node{addr: addr, dial: dialSession}
	conn, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return n.dialGRPC(ctx, dialGRPC) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // the dialer does TLS
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, MaxDelay: time.Second},
			MinConnectTimeout: 2 * dialTimeout, // the dialer has its own limit
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 20 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithDisableServiceConfig(),
		grpc.WithStaticStreamWindowSize(streamWindow), grpc.WithStaticConnWindowSize(connWindow),
	)
	if err != nil {
		return nil, fmt.Errorf("address %q: %w", addr, err)
	}
	n.ClientConn = conn
	n.ctx, n.cancel = context.WithCancel(ctx)
	return n, nil
}

// dialGRPC keeps why there is no connection, since gRPC's own error doesn't say.
func (n *node) dialGRPC(ctx context.Context, dial dialer) (net.Conn, error) {
	conn, err := dial(ctx)
	n.dialed(err)
	if err != nil {
		why := asUnreachable(err)
		n.noGRPC.Store(&why)
		return nil, err
	}
	probed := &probedConn{Conn: conn}
	n.grpcConn.Store(probed)
	return probed, nil
}

// dialed records what the result of a dial says about the address.
func (n *node) dialed(err error) {
	n.listens.Store(err == nil || errors.Is(err, errNoHandshake))
	if err == nil {
		n.proven.Store(true)
	}
}

// Close ends the connections and the calls on them.
func (n *node) Close() error {
	n.mu.Lock() // no session begins after this
	n.cancel()
	n.mu.Unlock()
	err := n.ClientConn.Close()
	n.running.Wait()
	return err
}

// Invoke makes a unary call: gRPC's generated clients call it.
func (n *node) Invoke(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	ctx = withTrace(ctx)
	err := errUseGRPC
	if sessionMethods[method] || method == hexrv1.Vault_WhoAmI_FullMethodName && n.hasSession() { // this package calls them, without options
		err = n.callInSession(ctx, method, req.(proto.Message), reply.(proto.Message))
	}
	if errors.Is(err, errUseGRPC) {
		return n.callOverGRPC(ctx, method, req, reply, opts...)
	}
	return err
}

// NewStream begins a call that streams: gRPC's generated clients call it.
func (n *node) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := n.ClientConn.NewStream(ctx, desc, method, opts...)
	if why := n.noGRPC.Load(); status.Code(err) == codes.Unavailable && why != nil {
		return nil, *why
	}
	return stream, err
}

// hasSession reports whether a session exists already, so that a call can use it without opening another connection.
func (n *node) hasSession() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.session != nil
}

func (n *node) callInSession(ctx context.Context, method string, req, reply proto.Message) error {
	call := &hexrv1.Call{Method: method}
	var ok bool
	if call.Traceparent, ok = onlyTraceparent(ctx); !ok || proto.Size(req) > maxSessionRequest {
		return errUseGRPC
	}
	var err error
	if call.Request, err = proto.Marshal(req); err != nil {
		return status.Error(codes.Internal, "the request cannot be encoded")
	}
	s := n.openSession()
	if s == nil {
		return errUseGRPC
	}
	a, err := s.call(ctx, call)
	if err != nil {
		return err
	}
	if e := a.GetError(); e != nil {
		return fromMessage(e)
	}
	if err := proto.Unmarshal(a.GetResponse(), reply); err != nil {
		return status.Error(codes.Internal, "the response cannot be decoded")
	}
	return nil
}

// withTrace names the caller's span to the node, if ctx has one: the node's span and audit row belong to its trace.
func withTrace(ctx context.Context) context.Context {
	span := trace.SpanContextFromContext(ctx)
	if md, _ := metadata.FromOutgoingContext(ctx); !span.IsValid() || len(md.Get("traceparent")) > 0 {
		return ctx
	}
	parent := fmt.Sprintf("00-%s-%s-%s", span.TraceID(), span.SpanID(), span.TraceFlags())
	return metadata.AppendToOutgoingContext(ctx, "traceparent", parent)
}

// onlyTraceparent reads the one piece of metadata that a session sends along. It returns false if
// the call has others.
func onlyTraceparent(ctx context.Context) (string, bool) {
	md, ok := metadata.FromOutgoingContext(ctx)
	if !ok {
		return "", true
	}
	v := md.Get("traceparent")
	if len(v) == 1 {
		return v[0], len(md) == 1
	}
	return "", len(md) == 0
}

// openSession returns the open session, or begins one. It returns nil if the client is closed.
func (n *node) openSession() *session {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.ctx.Err() != nil:
		return nil
	case n.session != nil && (n.retryDial.IsZero() || time.Now().Before(n.retryDial)):
		return n.session
	}
	s := newSession()
	n.session, n.retryDial = s, time.Time{}
	n.running.Go(func() { n.runSession(s) })
	return s
}

// runSession connects a session and reads its answers until it breaks.
func (n *node) runSession(s *session) {
	ctx, cancel := context.WithCancel(n.ctx)
	defer cancel()
	began := time.Now()
	conn, err := n.dial(ctx)
	n.dialed(err)
	if err != nil {
		n.dialFailed(s, began, err)
		return
	}
	n.mu.Lock()
	n.dialFailures = 0
	n.mu.Unlock()
	err = s.run(ctx, conn)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.session = nil
	s.fail(err)
}

// dialFailed keeps the failed session for a while, so that calls fail at once and the node isn't
// dialled for each of them.
func (n *node) dialFailed(s *session, began time.Time, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.retryDial = began.Add(min(firstDialPause<<n.dialFailures, maxDialPause))
	n.dialFailures = min(n.dialFailures+1, 10)
	s.fail(asUnreachable(err))
}
