package relay

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// OneConn is a listener with one connection. It ends when that is closed.
type OneConn struct {
	Conn     net.Conn
	accepted bool
	Closed   chan struct{}
	close    sync.Once
}

type tunnelConn struct {
	net.Conn
	l *OneConn
}

func (c tunnelConn) Close() error {
	_ = c.l.Close()
	return c.Conn.Close()
}

func (l *OneConn) Accept() (net.Conn, error) {
	if !l.accepted {
		l.accepted = true
		return tunnelConn{l.Conn, l}, nil
	}
	<-l.Closed
	return nil, net.ErrClosed
}

func (l *OneConn) Close() error {
	l.close.Do(func() { close(l.Closed) })
	return nil
}

func (l *OneConn) Addr() net.Addr { return l.Conn.LocalAddr() }

// maxStreams bounds the calls in one tunnel. It is above a broker's limit for a user, whose refusal says more than a client's silent wait.
const maxStreams = 4096

// protocols returns the protocol that the tunnel's handshake chose. To net/http, a tunnelConn is unencrypted.
func (l *OneConn) protocols() *http.Protocols {
	conn, isTLS := l.Conn.(*tls.Conn)
	isHTTP2 := isTLS && conn.ConnectionState().NegotiatedProtocol == "h2"
	var chosen http.Protocols
	chosen.SetUnencryptedHTTP2(isHTTP2)
	chosen.SetHTTP1(!isHTTP2)
	return &chosen
}
