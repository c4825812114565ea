package membership

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
)

// Locator knows where members are that have moved. If all members have moved, raft's configuration has only their old addresses,
// and without a leader they can't announce the new ones. The zero value is ready for use.
type Locator struct {
	mu    sync.Mutex
	moved map[place]string
}

// place is a member's ID, and its address in raft's configuration.
type place struct{ id, addr string }

// Locate returns where a member is now that the configuration has at an address.
func (l *Locator) Locate(id, addr string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.moved[place{id, addr}]; ok {
		return at
	}
	return addr
}

// Find asks which node is at each of these addresses, whenever there is no leader, until ctx ends. It forgets what it found once
// the member answers at its address in the configuration, or the configuration has another one.
func (l *Locator) Find(ctx context.Context, m *Members, addrs []string) {
	tick := time.NewTicker(retryPause)
	defer tick.Stop()
	for {
		ask := l.prune(m.known())
		if leader, _ := m.replica.Leader(); leader == "" {
			ask = slices.Concat(addrs, ask) // a member's last answer counts
		}
		for _, a := range cluster.AskAll(ctx, ask, func(ctx context.Context, addr string) (*clusterpb.StatusResponse, error) {
			return m.local.Peers.Status(ctx, "", addr)
		}) {
			if configured, ok := m.known()[a.Value.GetId()]; ok && a.Err == nil {
				l.found(place{a.Value.GetId(), configured}, a.Member)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// prune forgets the members whose address has changed in the configuration. It returns the configured addresses of the rest.
func (l *Locator) prune(configured map[string]string) (addrs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.moved, func(p place, _ string) bool { return configured[p.id] != p.addr })
	for p := range l.moved {
		addrs = append(addrs, p.addr)
	}
	return addrs
}

func (l *Locator) found(p place, at string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at == p.addr {
		delete(l.moved, p)
		return
	}
	if l.moved == nil {
		l.moved = map[place]string{}
	}
	l.moved[p] = at
}
