package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// StreamLayer carries raft's streams over the one port (node.StreamLayer).
type StreamLayer struct {
	l *Listener
	// locate returns where a node is now that raft's configuration has at an address.
	locate func(id, addr string) string
}

// NewStreamLayer accepts the listener's raft streams, and dials members where locate says.
func NewStreamLayer(l *Listener, locate func(id, addr string) string) *StreamLayer {
	return &StreamLayer{l, locate}
}

// Accept returns the next stream of a member.
func (s *StreamLayer) Accept() (net.Conn, error) { return s.l.raft.Accept() }

// Close does nothing: the connections belong to the Listener.
func (s *StreamLayer) Close() error { return nil }

// Addr is the advertised address.
func (s *StreamLayer) Addr() net.Addr { return advertised(s.l.cfg.Advertise) }

type advertised string

func (a advertised) Network() string { return "tcp" }
func (a advertised) String() string  { return string(a) }

var (
	errRefused   = errors.New("the peer rejected the raft stream: check that this node is a member of its cluster")
	errOtherDisk = errors.New("the node at that address is not the expected member: its disk was replaced or has moved, or it belongs to another recovery epoch")
)

// Dial opens a stream to a member. No other node may answer.
func (s *StreamLayer) Dial(id, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := s.l.conns.dial(ctx, s.locate(id, addr), id, protoRaft)
	if errors.Is(err, errIntroduction) {
		return nil, errRefused
	}
	if err != nil {
		return nil, fmt.Errorf("dial member: %w", err)
	}
	if !s.l.cfg.Admission.IsMember(conn.peer) {
		_ = conn.Close()
		return nil, errOtherDisk
	}
	return conn, nil
}
