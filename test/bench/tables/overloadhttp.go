package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
)

// pythonModel loads the nodes as the Python SDK does, which is itself too slow to overload them from the same machine. It makes 20
// calls at a time, and one new connection at a time. It opens another connection after 1 s of silence, and gives a try 5 s and a
// call 30 s. After each failure or refusal, it moves to the next node.
type pythonModel struct {
	alive context.Context // ends the connections
	tls   *tls.Config
	addrs []string
	slots chan struct{}
	idle  chan *pythonConn

	moves         atomic.Int64 // chooses the node
	waiting       atomic.Int64 // calls without a connection
	lastConnected atomic.Int64 // in Unix nanoseconds
	dialing       atomic.Bool
}

type pythonConn struct {
	net.Conn
	in    *bufio.Reader
	moves int64 // when it was made
}

func httpGetter(ctx context.Context, identity client.Config) (caller, error) {
	secure, err := bench.LoadTLS(identity)
	if err != nil {
		return nil, err
	}
	p := &pythonModel{alive: ctx, tls: secure.Client.Clone(), addrs: identity.Addrs, slots: make(chan struct{}, 20), idle: make(chan *pythonConn, 64)}
	p.tls.NextProtos = []string{"http/1.1"}
	p.moves.Store(rand.Int64N(int64(len(p.addrs))))
	context.AfterFunc(ctx, func() {
		for p.moves.Add(1); len(p.idle) > 0; {
			p.takeIdle(nil)
		}
	})
	return p.get, nil
}

func (p *pythonModel) get(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for failed := 1; ; failed++ {
		err := p.try(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if beyond := failed - len(p.addrs); beyond >= 0 {
			pause := min(20*time.Millisecond<<min(beyond, 10), 500*time.Millisecond)
			_ = sleep(ctx, pause/2+rand.N(pause)) // the next try notices the end
		}
	}
}

func (p *pythonModel) try(ctx context.Context) error {
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	c, err := p.borrow(ctx)
	if err != nil {
		return err
	}
	defer p.giveBack(c)
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	sent := time.Now()
	defer time.AfterFunc(time.Second, func() {
		if p.lastConnected.Load() < sent.UnixNano() {
			p.connect()
		}
	}).Stop()
	_ = c.SetDeadline(sent.Add(firstTry)) // this and the write fail only if the read does
	_, _ = io.WriteString(c, "GET /v1/secrets/"+overloadPath+" HTTP/1.1\r\nHost: hexr\r\n\r\n")
	if err = requireOK(http.ReadResponse(c.in, nil)); err != nil { //nolint:bodyclose // requireOK does
		p.moves.CompareAndSwap(c.moves, c.moves+1)
	}
	return err
}

// borrow waits for a connection to the current node.
func (p *pythonModel) borrow(ctx context.Context) (*pythonConn, error) {
	for ctx.Err() == nil {
		c := p.takeIdle(nil)
		if c == nil && len(p.idle) == 0 {
			p.waiting.Add(1)
			p.connect()
			c = p.takeIdle(time.After(time.Second))
			p.waiting.Add(-1)
		}
		if c != nil {
			return c, nil
		}
	}
	return nil, ctx.Err()
}

// takeIdle returns nil if no connection is idle before the timeout, or if the next one leads to an earlier node. Without a timeout,
// it does not wait.
func (p *pythonModel) takeIdle(timeout <-chan time.Time) *pythonConn {
	var c *pythonConn
	if timeout == nil {
		select {
		case c = <-p.idle:
		default:
		}
	} else {
		select {
		case c = <-p.idle:
		case <-timeout:
		}
	}
	if c != nil && c.moves != p.moves.Load() {
		_ = c.Close()
		return nil
	}
	return c
}

func (p *pythonModel) giveBack(c *pythonConn) {
	if c.moves == p.moves.Load() {
		select {
		case p.idle <- c:
			return
		default:
		}
	}
	_ = c.Close()
}

// connect makes connections in the background, for as long as calls wait for one.
func (p *pythonModel) connect() {
	if p.dialing.Swap(true) {
		return
	}
	go func() {
		defer p.dialing.Store(false)
		for again := true; again; {
			pause := time.Millisecond
			if p.dial() != nil {
				pause = rand.N(500 * time.Millisecond)
			}
			again = sleep(p.alive, pause) == nil && p.waiting.Load() > 0
		}
	}()
}

func (p *pythonModel) dial() error {
	ctx, cancel := context.WithTimeout(p.alive, 20*time.Second)
	defer cancel()
	moves := p.moves.Load()
	c, err := (&tls.Dialer{Config: p.tls}).DialContext(ctx, "tcp", p.addrs[int(moves)%len(p.addrs)])
	if err == nil {
		p.lastConnected.Store(time.Now().UnixNano())
		p.giveBack(&pythonConn{c, bufio.NewReader(c), moves})
	}
	return err
}
