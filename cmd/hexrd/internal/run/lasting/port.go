package lasting

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// Strangers can connect to a port, and its process also supervises the nodes. One address can take only half of the connections.
	maxPerAddress = 1024
	acceptPause   = 100 * time.Millisecond
)

var errListen = errors.New("the project's front cannot listen. If another program has its port, add --rotate to choose new ones")

// port accepts a bounded number of connections. It stays open while one front replaces another.
type port struct {
	addr       net.Addr // as programs know it
	perAddress int
	accepted   chan *conn
	refused    atomic.Int64
	close      func()

	mu    sync.Mutex
	open  map[netip.Addr]int
	total int
}

func openPort(ip string, number uint16, perAddress int) (*port, error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(ip), Port: int(number)})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errListen, err)
	}
	p := &port{addr: l.Addr(), perAddress: perAddress, accepted: make(chan *conn), open: map[netip.Addr]int{}}
	ctx, cancel := context.WithCancel(context.Background())
	var accepting sync.WaitGroup
	accepting.Go(func() { p.accept(ctx, l) })
	p.close = func() {
		cancel()
		_ = l.Close()
		accepting.Wait()
	}
	return p, nil
}

func (p *port) accept(ctx context.Context, l *net.TCPListener) {
	for ctx.Err() == nil {
		raw, err := l.AcceptTCP()
		if err != nil { // closed, or out of file descriptors
			sleep.For(ctx, acceptPause)
			continue
		}
		peer := raw.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()
		c := &conn{TCPConn: raw, closed: []func(){func() { p.count(peer, -1) }}}
		if !p.count(peer, 1) {
			p.refused.Add(1)
			_ = c.Close()
			continue
		}
		select {
		case p.accepted <- c:
		case <-ctx.Done():
			_ = c.Close()
		}
	}
}

// count adds to an address's connections, and reports whether they are within the bounds.
func (p *port) count(peer netip.Addr, n int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total += n
	if p.open[peer] += n; p.open[peer] == 0 {
		delete(p.open, peer)
	}
	return p.open[peer] <= p.perAddress && p.total <= 2*p.perAddress
}

type conn struct {
	*net.TCPConn
	once   sync.Once
	closed []func()
}

func (c *conn) Close() error {
	c.once.Do(func() {
		for _, report := range c.closed {
			report()
		}
	})
	return c.TCPConn.Close()
}

// listener gives one front the connections of a port.
type listener struct {
	port            *port
	retired, closed chan struct{} // after retired, Accept waits for Close, since a server drops its connections when Accept fails
	once            sync.Once
	busy            atomic.Int64 // open connections, and calls that may return one
}

func (p *port) listener() *listener {
	return &listener{port: p, retired: make(chan struct{}), closed: make(chan struct{})}
}

func (l *listener) Accept() (net.Conn, error) {
	l.busy.Add(1)
	accepted := l.port.accepted
	select {
	case <-l.retired:
		accepted = nil
	default:
	}
	select {
	case c := <-accepted:
		c.closed = append(c.closed, func() { l.busy.Add(-1) })
		return c, nil
	case <-l.retired:
	case <-l.closed:
	}
	l.busy.Add(-1)
	<-l.closed
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return l.port.addr }

// bridgeAddr is a port's address in containers.
type bridgeAddr uint16

func (bridgeAddr) Network() string       { return "tcp" }
func (number bridgeAddr) String() string { return fmt.Sprint(BridgeHost, ":", uint16(number)) }
