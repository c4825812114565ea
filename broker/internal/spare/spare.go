// Package spare opens connections before they are needed, so that a request does not wait for TCP and TLS handshakes.
// It hands out each connection once, unused.
package spare

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// perService is enough for a caller who never pauses: a request takes one round trip, and handshakes take up to three.
	perService = 3
	total      = 32 * perService
	// inUse is how long after its last request a service still gets new spares.
	inUse = 20 * time.Second
	// maxAge is below the time that servers commonly wait for a first request, which is 5 s or more. If a server's timeout
	// crossed a request on the wire, the broker could not tell whether sending it again is safe.
	maxAge = 4 * time.Second
	// maxHandshake detects a server with few workers. Idle spares occupy them all, so that other connections wait in its backlog.
	maxHandshake = time.Second
	// declinedFor is how long a service gets no spares after it refused, delayed or closed one.
	declinedFor = time.Minute
)

// Pool keeps spare connections to the addresses that were dialled recently. Safe for concurrent use.
type Pool struct {
	dial   func(ctx context.Context, addr string) (net.Conn, error)
	wanted chan *service // each idle keeper receives from it

	mu       sync.Mutex
	services map[string]*service // those that have a keeper
}

// service is guarded by Pool.mu.
type service struct {
	addr     string
	lastUse  time.Time
	keepers  int
	ready    []*spare // the oldest first
	declined bool     // see declinedFor
}

type spare struct {
	conn    net.Conn
	expires time.Time // by the wall clock, which also runs while a laptop sleeps
	healthy chan bool // the keeper's verdict, once it has stopped reading
}

// interrupt ends the keeper's read.
func (c *spare) interrupt() { _ = c.conn.SetReadDeadline(time.Unix(1, 0)) }

// New returns a pool that opens connections with dial. It keeps spares only while Run runs.
func New(dial func(ctx context.Context, addr string) (net.Conn, error)) *Pool {
	return &Pool{dial: dial, wanted: make(chan *service), services: map[string]*service{}}
}

// Run keeps spares until ctx ends, and closes them.
func (p *Pool) Run(ctx context.Context) {
	var keepers sync.WaitGroup
	for range total {
		keepers.Go(func() {
			for {
				select {
				case s := <-p.wanted:
					p.keep(ctx, s)
				case <-ctx.Done():
					return
				}
			}
		})
	}
	keepers.Wait()
}

// Dial returns a spare if one is ready, and otherwise a new connection.
func (p *Pool) Dial(ctx context.Context, _, addr string) (conn net.Conn, err error) {
	if conn = p.take(addr); conn == nil {
		if conn, err = p.dial(ctx, addr); err != nil {
			return nil, err
		}
	}
	p.used(addr)
	return conn, nil
}

// take returns a healthy spare, or nil.
func (p *Pool) take(addr string) net.Conn {
	p.mu.Lock()
	s := p.services[addr]
	if s == nil || s.declined || len(s.ready) == 0 {
		p.mu.Unlock()
		return nil
	}
	c := s.ready[0]
	s.ready = s.ready[1:]
	p.mu.Unlock()

	c.interrupt()
	if <-c.healthy && time.Now().Before(c.expires) && c.conn.SetReadDeadline(time.Time{}) == nil {
		return c.conn
	}
	_ = c.conn.Close()
	return nil
}

// used notes a request, and assigns idle keepers to its service.
func (p *Pool) used(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.services[addr]
	if s == nil {
		s = &service{addr: addr}
	}
	s.lastUse = time.Now()
	for !s.declined && s.keepers < perService {
		select {
		case p.wanted <- s:
			s.keepers++
			p.services[addr] = s
		default:
			return
		}
	}
}

// keep offers one spare after another. Between requests, only one keeper of a service carries on.
func (p *Pool) keep(ctx context.Context, s *service) {
	for again := true; again; {
		taken, healthy := p.offer(ctx, s)
		if !healthy {
			p.decline(s)
			sleep.For(ctx, declinedFor) // the pool remembers the service while it has a keeper
		}
		p.mu.Lock()
		again = !s.declined && (taken || s.keepers == 1 && time.Since(s.lastUse) < inUse)
		if !again {
			if s.keepers--; s.keepers == 0 {
				delete(p.services, s.addr)
			}
		}
		p.mu.Unlock()
	}
}

// decline makes a service's keepers close their spares.
func (p *Pool) decline(s *service) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.declined = true
	for _, c := range s.ready {
		c.interrupt()
	}
}

// offer opens a spare, and reads from it until it is taken or expires. A healthy connection stays open and silent.
func (p *Pool) offer(ctx context.Context, s *service) (taken, healthy bool) {
	expires := time.Now().Add(maxAge)
	handshake, cancel := context.WithTimeout(ctx, maxHandshake)
	conn, err := p.dial(handshake, s.addr)
	cancel()
	if err != nil {
		return false, false
	}
	c := &spare{conn: conn, expires: expires.Round(0), healthy: make(chan bool, 1)}
	_ = conn.SetReadDeadline(expires) // it fails only if Read will
	p.mu.Lock()
	if s.ready = append(s.ready, c); s.declined {
		c.interrupt()
	}
	p.mu.Unlock()

	keepOpen := context.AfterFunc(ctx, func() { _ = conn.Close() })
	_, err = conn.Read(make([]byte, 1))
	healthy = keepOpen() && errors.Is(err, os.ErrDeadlineExceeded)
	c.healthy <- healthy

	p.mu.Lock()
	taken = !slices.Contains(s.ready, c)
	s.ready = slices.DeleteFunc(s.ready, func(other *spare) bool { return other == c })
	p.mu.Unlock()
	if !taken {
		_ = conn.Close()
	}
	return taken, healthy
}
