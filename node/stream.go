package node

import (
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// streams owns the connections of raft, both accepted and dialled. It hands new ones to the raft instance that
// runs: raft is started again after some snapshots, and the old instance's transport must not take them. It
// can close all at once: a leader whose disk hangs goes on with its heartbeats until they are.
type streams struct {
	StreamLayer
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
	streams  *streams
	accepted bool
	begun    bool // a request has begun to come in, and has no answer yet
}

// Read reports the end of an accepted stream. It ends one that says nothing for long in the middle of a request: raft does
// nothing else while it waits for the rest of a snapshot. Where the leader that sends it hangs or is cut off, this node could
// not vote for another one.
func (c *stream) Read(b []byte) (int, error) {
	if c.begun {
		_ = c.SetReadDeadline(time.Now().Add(rpcTimeout))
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

// Write gives up where the other node takes nothing for long: its machine may have been lost in the middle of a snapshot, and
// raft would wait for that one until the connection breaks.
func (c *stream) Write(b []byte) (int, error) {
	switch {
	case !c.accepted:
		_ = c.SetWriteDeadline(time.Now().Add(rpcTimeout))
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

// newStreams takes this node's ID. Its goroutine ends with the stream layer.
func newStreams(s StreamLayer, self string) *streams {
	out := &streams{
		StreamLayer: s, self: self, conns: make(chan net.Conn), ended: make(chan struct{}, 1),
		done: make(chan struct{}), open: map[*stream]struct{}{},
	}
	go out.accept()
	return out
}

func (s *streams) accept() {
	for {
		conn, err := s.StreamLayer.Accept() //nolint:staticcheck // a session embeds streams and has an Accept of its own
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

// track keeps a connection until it is closed. After stop it closes it and returns net.ErrClosed.
func (s *streams) track(conn net.Conn, accepted bool) (net.Conn, error) {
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

// stop closes all connections, and ends all sessions.
func (s *streams) stop() {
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
	*streams
	closed chan struct{}
	end    *sync.Once
}

func (s *streams) session() session { return session{s, make(chan struct{}), &sync.Once{}} }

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

// maxDial is shorter than Close waits for raft, which does not end a dial that is under way.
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
	conn, err := s.StreamLayer.Dial(id, addr, min(timeout, maxDial))
	if err != nil {
		return nil, err
	}
	return s.track(conn, false)
}

// dialSelf connects this node with itself in memory: see instance.startElection.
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
