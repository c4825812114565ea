package client

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

const (
	// maxPendingBytes bounds the requests of a session that have no answer yet. The kernel
	// buffers that much, so that nobody waits for a node that reads nothing. Calls beyond it go
	// over gRPC.
	maxPendingBytes = 32 << 10
	// writeTimeout is how long a node may take to read a request.
	writeTimeout = 3 * time.Second
)

// session sends many calls over one connection, and matches the answers to them by their ids.
// docs/decisions/0005-sessions.md says why it exists beside gRPC.
type session struct {
	connected chan struct{} // closed once conn is set
	ended     chan struct{} // closed once err is set
	conn      *frames.Conn
	pacer     *pacer

	mu           sync.Mutex
	err          error
	lastID       uint64
	pending      map[uint64]*pendingCall
	pendingBytes int

	// For probe.go:
	lastHeard time.Time   // the last answer, or the first request after a time without any
	probe     *time.Timer // runs while calls are pending
	probed    bool        // since lastHeard
}

// pendingCall has no answer yet. It stays when its caller gives up, since the node still holds
// its request.
type pendingCall struct {
	answer chan *hexrv1.Answer
	size   int
}

func newPendingCall(in *hexrv1.Call) *pendingCall {
	return &pendingCall{answer: make(chan *hexrv1.Answer, 1), size: proto.Size(in)}
}

func newSession(p *pacer) *session {
	return &session{connected: make(chan struct{}), ended: make(chan struct{}), pending: map[uint64]*pendingCall{}, pacer: p}
}

// run reads answers until the connection breaks, the node ends the session, or ctx ends. It
// returns the error for the calls that are pending then.
func (s *session) run(ctx context.Context, conn net.Conn) error {
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	s.conn = frames.New(conn, maxMessage, writeTimeout)
	_ = s.conn.Write(&hexrv1.Call{UserAgent: userAgent}) // after an error, the read fails too
	close(s.connected)
	for {
		a := &hexrv1.Answer{}
		err := s.conn.Read(a)
		switch {
		case errors.Is(err, io.EOF):
			return status.Error(codes.Unavailable, "the node closed the session")
		case err != nil:
			return status.Error(codes.Unavailable, "the connection to the node was lost")
		case a.GetId() == 0: // why the node ends the session
			return fromMessage(a.GetError())
		}
		if p := s.complete(a.GetId()); p != nil {
			p.answer <- a
		}
	}
}

// complete removes a pending call once its answer is there; nil if there is none of that id.
func (s *session) complete(id uint64) *pendingCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastHeard, s.probed = time.Now(), false
	p := s.pending[id]
	if p != nil {
		s.pendingBytes -= p.size
		delete(s.pending, id)
	}
	return p
}

// fail ends the session, and with it all pending calls.
func (s *session) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	if s.probe != nil {
		s.probe.Stop()
	}
	close(s.ended)
}

// call sends a call and waits for its answer.
func (s *session) call(ctx context.Context, in *hexrv1.Call) (*hexrv1.Answer, error) {
	select {
	case <-s.connected:
	case <-s.ended:
		return nil, s.err
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	p := newPendingCall(in)
	if err := s.begin(in, p); err != nil {
		return nil, err
	}
	_ = s.conn.Write(in) // an error ends the session, and with it the call
	select {
	case a := <-p.answer:
		return a, nil
	case <-s.ended:
	case <-ctx.Done():
		_ = s.conn.Write(&hexrv1.Call{Cancelled: []uint64{in.GetId()}})
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	select {
	case a := <-p.answer: // it came just before the end
		return a, nil
	default:
		return nil, s.err
	}
}

// begin makes a call pending, unless too much is pending already.
func (s *session) begin(in *hexrv1.Call, p *pendingCall) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if s.pendingBytes+p.size > maxPendingBytes {
		return errUseGRPC
	}
	s.add(in, p)
	return nil
}

// add gives a call its id and makes it pending; its caller holds mu, and writes it then.
func (s *session) add(in *hexrv1.Call, p *pendingCall) {
	if len(s.pending) == 0 {
		s.lastHeard = time.Now()
	}
	s.lastID++
	in.Id = s.lastID
	s.pending[in.GetId()] = p
	s.pendingBytes += p.size
	if s.probe == nil {
		s.probe = time.AfterFunc(probeAfter, s.checkAlive)
	}
}
