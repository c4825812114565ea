package raftfix

import (
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// StreamLayer connects this node's raft with that of other nodes.
type StreamLayer interface {
	net.Listener
	// Dial fails unless the node with this ID answers.
	Dial(id, addr string, timeout time.Duration) (net.Conn, error)
}

// Streams owns raft's connections, both accepted and dialled. Raft is restarted after some snapshots, so Streams hands new connections
// to the running instance, never to the old one's transport. It can also close all connections at once: until then, a leader whose
// disk hangs keeps sending heartbeats.
type Streams struct {
	layer StreamLayer
	self  string        // this node's ID
	conns chan net.Conn // accepted
	ended chan struct{} // gets a value after a stream has ended that another node had opened
	done  chan struct{}
	once  sync.Once

	mu      sync.Mutex
	open    map[*stream]struct{}
	stopped bool
}

// stream is an open connection.
type stream struct {
	net.Conn
	streams  *Streams
	accepted bool
	begun    bool // a request has begun to come in, and has no answer yet
}

// Read signals the end of an accepted stream, for failover. It also times out if the sender goes silent in the middle of a request.
// Raft does nothing else while it receives a snapshot, so if the sending leader hung or was cut off, this node could not vote for a
// new one.
func (c *stream) Read(b []byte) (int, error) {
	if c.begun {
		_ = c.SetReadDeadline(time.Now().Add(RPCTimeout))
	}
	n, err := c.Conn.Read(b)
	c.begun = c.accepted
	if err != nil && c.accepted {
		_ = c.Conn.Close() // or raft reads on
		select {
		case c.streams.ended <- struct{}{}:
		default:
		}
	}
	return n, err
}

// Write times out if the other node stops reading. Its machine may have died in the middle of a snapshot, and raft would wait until
// the connection breaks.
func (c *stream) Write(b []byte) (int, error) {
	switch {
	case !c.accepted:
		_ = c.SetWriteDeadline(time.Now().Add(RPCTimeout))
	case c.begun: // this is the answer, and the next request may come at any time
		c.begun = false
		_ = c.SetReadDeadline(time.Time{})
	}
	return c.Conn.Write(b)
}

func (c *stream) Close() error {
	c.streams.mu.Lock()
	delete(c.streams.open, c)
	c.streams.mu.Unlock()
	return c.Conn.Close()
}

// NewStreams takes this node's ID. Its goroutine ends with the stream layer.
func NewStreams(s StreamLayer, self string) *Streams {
	out := &Streams{
		layer: s, self: self, conns: make(chan net.Conn), ended: make(chan struct{}, 1),
		done: make(chan struct{}), open: map[*stream]struct{}{},
	}
	go out.accept()
	return out
}

func (s *Streams) accept() {
	for {
		conn, err := s.layer.Accept()
		if err != nil {
			return
		}
		if conn, err = s.track(conn, true); err != nil {
			return
		}
		select {
		case s.conns <- conn:
		case <-s.done:
			_ = conn.Close()
			return
		}
	}
}

// track keeps a connection until it is closed. After Stop it closes it and returns net.ErrClosed.
func (s *Streams) track(conn net.Conn, accepted bool) (net.Conn, error) {
	c := &stream{Conn: conn, streams: s, accepted: accepted}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	s.open[c] = struct{}{}
	return c, nil
}

// Ended receives a value after a connection that another node opened has closed.
func (s *Streams) Ended() <-chan struct{} { return s.ended }

// Stop closes all connections, and ends all sessions.
func (s *Streams) Stop() {
	s.once.Do(func() {
		close(s.done)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stopped = true
		for c := range s.open {
			_ = c.Conn.Close()
		}
		clear(s.open)
	})
}

// session is the stream layer of one raft instance.
type session struct {
	*Streams
	closed chan struct{}
	end    *sync.Once
}

func (s *Streams) session() session { return session{s, make(chan struct{}), &sync.Once{}} }

func (s session) Addr() net.Addr { return s.layer.Addr() }

func (s session) Accept() (net.Conn, error) {
	select {
	case conn := <-s.conns:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	case <-s.done:
		return nil, net.ErrClosed
	}
}

// maxDial is shorter than Node.Close waits for raft, which does not end a dial that is under way.
const maxDial = 5 * time.Second

// dialTarget is what raft's own transport gets in place of a node's address. It dials and keeps connections by that alone.
// Once nodes have moved, an address may lead to another member or to this node, whose answer raft would count twice.
func dialTarget(id raft.ServerID, addr raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + addr
}

// Dial takes a dialTarget.
func (s session) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, addr, _ := strings.Cut(string(target), "@")
	if id == s.self {
		return s.dialSelf(timeout)
	}
	select {
	case <-s.done: // raft tries again before it looks whether it shall end
		return nil, net.ErrClosed
	default:
	}
	conn, err := s.layer.Dial(id, addr, min(timeout, maxDial))
	if err != nil {
		return nil, err
	}
	return s.track(conn, false)
}

// dialSelf connects this node with itself in memory: see Instance.StartElection.
func (s session) dialSelf(timeout time.Duration) (net.Conn, error) {
	here, there := net.Pipe()
	limit := time.NewTimer(timeout)
	defer limit.Stop()
	select {
	case s.conns <- there:
		return here, nil
	case <-s.closed:
	case <-s.done:
	case <-limit.C:
	}
	return nil, net.ErrClosed
}

func (s session) Close() error {
	s.end.Do(func() { close(s.closed) })
	return nil
}
