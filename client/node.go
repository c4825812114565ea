package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	maxMessage = 16 << 20
	// userAgent tells a node that this client knows the reason SHEDDING.
	userAgent = "hexr-go"

	// maxSessionRequest bounds a request in the session, which has no flow control of its own.
	// Larger ones go over gRPC.
	maxSessionRequest = 16 << 10
	// frequentCalls are less than this apart.
	frequentCalls = 20 * time.Millisecond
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
	addr     string
	dial     dialer // of sessions
	dialGRPC dialer
	ctx      context.Context // ends the session
	cancel   context.CancelFunc
	running  sync.WaitGroup
	proven   atomic.Bool // the address was given, or has led to a node
	listens  atomic.Bool // the last dial met a node, or what may be a load balancer
	hungUp   atomic.Bool // the node has closed an idle session

	searching  chan struct{} // full while a call looks for a calmer node; it guards searchedAt
	searchedAt time.Time

	pacer      *pacer
	budget     *budget
	connectors []*connector // behind the dialers, if their attempts outlast a dial

	mu           sync.Mutex
	channel      *channel
	session      *session
	endSession   context.CancelFunc
	sessionUsers int
	svids        presented
	lastShared   time.Time // see channelSuffices
}

func newNode(ctx context.Context, addr string, dialGRPC, dialSession dialer) (_ *node, err error) {
	n := &node{addr: addr, dial: dialSession, dialGRPC: dialGRPC, pacer: &pacer{}, budget: &budget{}, searching: make(chan struct{}, 1)}
	if n.channel, err = n.newChannel(); err != nil {
		return nil, err
	}
	n.ctx, n.cancel = context.WithCancel(ctx)
	return n, nil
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
	defer n.running.Wait()
	n.mu.Lock() // no session or channel begins after this
	n.cancel()
	ch := n.channel
	n.channel = nil
	n.mu.Unlock()
	for _, k := range n.connectors {
		k.close()
	}
	if ch == nil {
		return nil
	}
	return ch.Close()
}

// closeIdle closes the connections that carry no call or stream, and those that are still being made. It does not wait for that.
func (n *node) closeIdle() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closeIdleChannel()
	if n.session != nil && n.sessionUsers == 0 {
		n.endSession()
		n.session = nil
	}
	if n.channel == nil && n.session == nil {
		n.abandonAttempts()
	}
}

// isConnecting reports whether a dial is waiting for a connection.
func (n *node) isConnecting() bool {
	return slices.ContainsFunc(n.connectors, func(k *connector) bool { return k.waiting.Load() > 0 })
}

func (n *node) abandonAttempts() {
	for _, k := range n.connectors {
		k.abandon()
	}
}

// Invoke makes a unary call: gRPC's generated clients call it.
func (n *node) Invoke(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	if err := checkSize(req); err != nil {
		return err
	}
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
	ch, err := n.acquire()
	if err != nil {
		return nil, err
	}
	release := sync.OnceFunc(func() { n.release(ch, 1) })
	stream, err := ch.NewStream(ctx, desc, method, append(opts, grpc.OnFinish(func(error) { release() }))...)
	if err != nil {
		release()
	}
	if why := ch.failed.Load(); status.Code(err) == codes.Unavailable && why != nil {
		return nil, *why
	}
	return checkedStream{stream}, err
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
	n.releaseSession()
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

// openSession returns the open session, or begins one, for a call that must release it. It returns nil if the client is closed,
// needs no session, or may not dial one yet.
func (n *node) openSession() *session {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil || n.channelSuffices() {
		return nil
	}
	if n.session == nil {
		if n.budget.paused(n.addr) != nil {
			return nil
		}
		s := newSession(n.pacer)
		ctx, cancel := context.WithCancel(n.ctx)
		n.session, n.endSession = s, cancel
		n.running.Go(func() {
			defer cancel()
			n.runSession(ctx, s)
		})
	}
	n.sessionUsers++
	return n.session
}

// channelSuffices reports whether a call had better share a watch's connection than open a session, which pays for its handshake
// only with frequent calls. That halves the handshakes of a fleet that moves to another node. It requires n.mu.
func (n *node) channelSuffices() bool {
	if n.session != nil {
		return false
	}
	inUse := n.channel != nil && n.channel.users > 0 && n.channel.GetState() == connectivity.Ready
	if !inUse || time.Since(n.lastShared) < frequentCalls {
		return false
	}
	n.lastShared = time.Now()
	return true
}

func (n *node) releaseSession() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sessionUsers--
}

// runSession connects a session and reads its answers until it breaks.
func (n *node) runSession(ctx context.Context, s *session) {
	conn, err := n.dial(ctx)
	n.dialed(err)
	connected := err == nil
	if connected {
		err = s.run(ctx, conn)
	} else {
		err = asUnreachable(err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.session == s {
		n.session = nil
		n.hungUp.Store(connected && n.sessionUsers == 0)
	}
	s.fail(err)
}
