package spare

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// maxAge is below the time that servers commonly wait for a first request, which is 5 s or more. If a server's timeout
// crossed a request on the wire, the broker could not tell whether sending it again is safe.
const maxAge = 4 * time.Second

// spare is a connection from the start of its handshake until a request receives it. Pool.keep owns it.
type spare struct {
	wanted   context.Context // until discard
	idle     context.Context // until claim or discard
	discard  context.CancelFunc
	claim    context.CancelFunc
	open     atomic.Bool   // the handshake is done
	handover chan net.Conn // closed if the connection is unusable
}

func newSpare(ctx context.Context) *spare {
	c := &spare{handover: make(chan net.Conn)}
	c.wanted, c.discard = context.WithCancel(ctx)
	c.idle, c.claim = context.WithCancel(c.wanted)
	return c
}

// receive waits for the connection. It returns nil if that is unusable, or if ctx ends.
func (c *spare) receive(ctx context.Context) net.Conn {
	c.claim()
	defer c.discard()
	select {
	case conn := <-c.handover:
		return conn
	case <-ctx.Done():
		return nil
	}
}

// keep opens a spare, and then either hands it over or closes it.
func (p *Pool) keep(s *service, c *spare) {
	defer close(c.handover)
	defer c.discard()
	began := time.Now()
	conn, err := p.open(c.wanted, s)
	if err != nil {
		p.withdraw(s, c)
		return
	}
	c.open.Store(true)
	expires := time.Now().Add(maxAge - min(time.Since(began), maxHandshake)) // any longer, it waited in the server's backlog
	healthy := staysSilent(c.idle, conn, expires)
	if !healthy {
		p.yield(s)
	}
	fresh := time.Now().Before(expires.Round(0)) // by the wall clock, which also runs while a laptop sleeps
	if unused := p.withdraw(s, c); !unused && healthy && fresh {
		select {
		case c.handover <- conn:
			return
		case <-c.wanted.Done():
		}
	}
	_ = conn.Close()
}

// staysSilent reports whether a connection stays open and sends nothing until ctx ends or the time is up.
func staysSilent(ctx context.Context, conn net.Conn, until time.Time) bool {
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Unix(1, 0)) }) // it fails only if Read does
	_, err := conn.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded) && conn.SetReadDeadline(time.Time{}) == nil
}
