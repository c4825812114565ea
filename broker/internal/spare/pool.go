// Package spare opens connections before they are needed, so that a request does not wait for TCP and TLS handshakes.
// It hands out each connection once, unused.
package spare

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
)

const (
	// total bounds the spares of all services. Half of it is only for each service's first few.
	total       = 256
	maxServices = 1024
	// maxHandshake detects a server with few workers. Idle spares occupy them all, so that other connections wait in its backlog.
	maxHandshake = time.Second
)

// Pool keeps spare connections to the addresses that were dialled recently. Safe for concurrent use.
type Pool struct {
	dial       func(ctx context.Context, addr string) (net.Conn, error)
	perService int
	services   *lru.Cache[string, *service]

	mu    sync.Mutex
	start func(*service) *spare // nil unless Run runs
	count int                   // of all services' spares
}

// service is guarded by Pool.mu.
type service struct {
	addr   string
	spares []*spare // the oldest first, including those in their handshake
	demand demand
}

// New returns a pool that opens connections with dial. It keeps spares only while Run runs.
// A service gets more than a few only if perService allows it: idle connections can count against its limits, and make requests fail.
func New(perService int, dial func(ctx context.Context, addr string) (net.Conn, error)) *Pool {
	services, _ := lru.New[string, *service](maxServices) // the size is positive
	return &Pool{dial: dial, perService: max(few, perService), services: services}
}

// Run keeps spares until ctx ends, and closes them.
func (p *Pool) Run(ctx context.Context) {
	var keepers sync.WaitGroup
	defer keepers.Wait()
	p.mu.Lock()
	p.start = func(s *service) *spare {
		c := newSpare(ctx)
		keepers.Go(func() { p.keep(s, c) })
		return c
	}
	p.mu.Unlock()

	<-ctx.Done()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.start = nil
}

// Dial returns a spare if there is one, and otherwise a new connection.
func (p *Pool) Dial(ctx context.Context, _, addr string) (conn net.Conn, err error) {
	s := p.service(addr)
	if c := p.take(s); c != nil {
		conn = c.receive(ctx)
	}
	if conn == nil {
		conn, err = p.open(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fill(s, s.demand.noteRequest())
	return conn, nil
}

// yield closes the spares of a service that may be short of connections, and opens none for a while.
func (p *Pool) yield(s *service) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(s.spares) > 0 {
		s.demand.paused = time.Now()
	}
	for len(s.spares) > 0 {
		p.remove(s, 0).discard()
	}
}

func (p *Pool) service(addr string) *service {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, known := p.services.Get(addr)
	if !known {
		s = &service{addr: addr, demand: demand{most: p.perService}}
		p.services.Add(addr, s)
	}
	return s
}

// open dials, for a request or a spare. The service's spares yield if that fails or is slow.
func (p *Pool) open(ctx context.Context, s *service) (net.Conn, error) {
	began := time.Now()
	defer time.AfterFunc(maxHandshake, func() { p.yield(s) }).Stop()
	conn, err := p.dial(ctx, s.addr)
	if err != nil {
		if ctx.Err() == nil {
			p.yield(s)
		}
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.demand.noteHandshake(time.Since(began))
	return conn, nil
}

// take returns the oldest open spare, which a server with one worker serves first. Failing that, it returns one that is still in its
// handshake, since a new connection would queue behind it. It returns nil if there is none.
func (p *Pool) take(s *service) *spare {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(s.spares) == 0 {
		return nil
	}
	return p.remove(s, max(0, slices.IndexFunc(s.spares, func(c *spare) bool { return c.open.Load() })))
}

// withdraw ends the offer of a spare, and reports whether it was still on offer. Between requests, a service keeps only one.
func (p *Pool) withdraw(s *service, c *spare) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(s.spares, c)
	if i < 0 {
		return false
	}
	p.remove(s, i)
	if s.demand.recent() && c.wanted.Err() == nil {
		p.fill(s, 1)
	}
	return true
}

// fill starts spares until a service has n, as far as there is room. It requires p.mu.
func (p *Pool) fill(s *service, n int) {
	for p.start != nil && len(s.spares) < n && (p.count < total/2 || p.count < total && len(s.spares) < few) {
		s.spares = append(s.spares, p.start(s))
		p.count++
	}
}

// remove requires p.mu.
func (p *Pool) remove(s *service, i int) *spare {
	c := s.spares[i]
	s.spares = slices.Delete(s.spares, i, i+1)
	p.count--
	return c
}
