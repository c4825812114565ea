package broker

import (
	"net"
	"sync"
)

// oneConn is a listener with one connection. It ends when that is closed.
type oneConn struct {
	conn     net.Conn
	accepted bool
	closed   chan struct{}
	close    sync.Once
}

type tunnelConn struct {
	net.Conn
	l *oneConn
}

func (c tunnelConn) Close() error {
	_ = c.l.Close()
	return c.Conn.Close()
}

func (l *oneConn) Accept() (net.Conn, error) {
	if !l.accepted {
		l.accepted = true
		return tunnelConn{l.conn, l}, nil
	}
	<-l.closed
	return nil, net.ErrClosed
}

func (l *oneConn) Close() error {
	l.close.Do(func() { close(l.closed) })
	return nil
}

func (l *oneConn) Addr() net.Addr { return l.conn.LocalAddr() }
