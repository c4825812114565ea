// Package handshakes bounds what connections cost a server before it knows who is there. Beyond a rate they wait, and beyond a
// number the oldest are closed. Nodes and brokers use it.
package handshakes

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
)

// Pending holds the connections whose callers are still unknown. It is safe for concurrent use.
type Pending struct {
	Max int // connections at once; at least 1

	mu       sync.Mutex
	all      []*pending // the oldest first
	bySource map[string]int
}

type pending struct {
	source string
	cancel context.CancelFunc
}

// Begin adds a connection, which cancel must close without blocking. If there are too many, it cancels the oldest one of the address
// that has the most, so a client that finishes quickly gets in beside a flood. end removes the connection, and may be called again.
func (p *Pending) Begin(source string, cancel context.CancelFunc) (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.all) >= p.Max {
		p.dropOldest()
	}
	added := &pending{source, cancel}
	if p.bySource == nil {
		p.bySource = map[string]int{}
	}
	p.all = append(p.all, added)
	p.bySource[source]++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if i := slices.Index(p.all, added); i >= 0 {
			p.remove(i)
		}
	}
}

func (p *Pending) dropOldest() {
	most := slices.Max(slices.Collect(maps.Values(p.bySource)))
	i := slices.IndexFunc(p.all, func(c *pending) bool { return p.bySource[c.source] == most })
	p.all[i].cancel()
	p.remove(i)
}

func (p *Pending) remove(i int) {
	source := p.all[i].source
	if p.bySource[source]--; p.bySource[source] == 0 {
		delete(p.bySource, source)
	}
	p.all = slices.Delete(p.all, i, i+1)
}

// Source returns an address without its port.
func Source(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return host
}
