package client

import (
	"context"
	"net"
	"sync/atomic"

	"google.golang.org/grpc"
)

// link is one established connection to a node. It never reconnects.
type link struct {
	net.Conn
	node     *node
	protocol protocol
	session  *session         // with protoSession
	channel  *grpc.ClientConn // with protoGRPC
	ctx      context.Context
	end      context.CancelFunc // closes the link, and does not wait for that
	users    int                // calls and streams; the node's mu guards it

	// For probe.go:
	replace        func(*link)
	heard, probing atomic.Bool
	late           atomic.Pointer[context.CancelFunc] // set while a probe is late; it stops the search for a replacement
}

// open prepares the link's protocol.
func (l *link) open() (err error) {
	if l.protocol == protoSession {
		l.session = newSession(l, func() { l.replace(l) })
		return nil
	}
	l.channel, err = newChannel(l)
	return err
}

// run returns when the link has closed.
func (l *link) run() {
	if l.protocol == protoSession {
		l.session.fail(l.session.run(l.ctx))
		return
	}
	l.channel.Connect()
	<-l.ctx.Done()
	_ = l.channel.Close()
	_ = l.Close()
}

func (l *link) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	l.heard.Store(true)
	if stop := l.late.Load(); stop != nil && n > 0 {
		l.late.Store(nil)
		(*stop)()
	}
	return n, err
}

// Close closes the connection, which fails its calls.
func (l *link) Close() error {
	l.retire()
	return l.Conn.Close()
}

// hold keeps the link open for a call or a stream, which must release it.
func (l *link) hold() {
	l.node.mu.Lock()
	defer l.node.mu.Unlock()
	l.users++
}

func (l *link) release() {
	l.node.mu.Lock()
	defer l.node.mu.Unlock()
	l.users--
	if l.users == 0 && l.node.links[l.protocol] != l {
		l.end()
	}
}

// retire keeps new calls away from a link that is broken, or that the node is closing.
func (l *link) retire() {
	n := l.node
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.links[l.protocol] != l {
		return
	}
	n.setLink(l.protocol, nil)
	if l.protocol == protoSession {
		n.hungUp.Store(l.users == 0)
	}
}
