package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/internal/handshakes"
)

// Pool is a share of a node's connections. A new connection always gets in, and evicts another one of its own pool if that is
// full. So agents can't crowd out operators or health probes. The connections between nodes are in no pool, and have no limit.
type Pool string

const (
	PoolTenants   Pool = "tenants"   // agents, brokers, and whoever else belongs to a tenant
	PoolOperators Pool = "operators" // also scrapers, backups and the cluster's other services
	PoolAnonymous Pool = "anonymous" // health probes, logins and refused callers
)

func (l Limits) of(p Pool) int {
	switch p {
	case PoolOperators:
		return max(1, l.Connections/8)
	case PoolAnonymous:
		return max(1, l.Connections/4)
	}
	return l.Connections
}

// Usage is how full a Pool is.
type Usage struct {
	Open, Max int
	Evicted   uint64 // connections that were closed because the pool was full, or their caller had too many
}

// Usage returns how full a pool is now.
func (l *Listener) Usage(p Pool) Usage {
	l.conns.mu.Lock()
	defer l.conns.mu.Unlock()
	r := l.conns.room
	return Usage{Open: r.counts[account{pool: p}], Max: r.limits.of(p), Evicted: r.evicted[p]}
}

// account is whom a connection counts for.
type account struct {
	pool   Pool
	tenant string
	caller string // an identity, or the address of a connection that has none
}

func (a account) wholePool() account   { return account{pool: a.pool} }
func (a account) wholeTenant() account { return account{pool: a.pool, tenant: a.tenant, caller: "*"} }

// idleAfter is how long a connection must be unused to count as idle. It gives a new one the time for its first call.
const idleAfter = time.Second

// room counts callers' connections, and chooses which to evict. Its owner locks it.
type room struct {
	limits   Limits
	tenantOf func(id string) string // see Config.TenantOf
	accounts map[*Conn]account
	counts   map[account]int // of each account, tenant and pool
	evicted  map[Pool]uint64
}

func newRoom(l Limits, tenantOf func(id string) string) *room {
	if tenantOf == nil {
		tenantOf = func(string) string { return "all" }
	}
	return &room{limits: l, tenantOf: tenantOf, accounts: map[*Conn]account{}, counts: map[account]int{}, evicted: map[Pool]uint64{}}
}

func (r *room) accountOf(c *Conn) account {
	id := cmp.Or(c.peer.ID, c.holder)
	if id == "" || c.cameRefused { // a revoked certificate must not evict the connections of its replacement
		return account{pool: PoolAnonymous, caller: cmp.Or(id, handshakes.Source(c.peer.Addr))}
	}
	if tenant := r.tenantOf(id); tenant != "" {
		return account{PoolTenants, tenant, id}
	}
	return account{pool: PoolOperators, caller: id}
}

// enter counts a connection. It returns the one to close for it, or nil.
func (r *room) enter(c *Conn) (victim *Conn) {
	a := r.accountOf(c)
	switch {
	case r.counts[a] >= r.limits.ConnectionsPeer:
		victim = r.choose(func(o account) bool { return o == a })
	case r.counts[a.wholePool()] >= r.limits.of(a.pool):
		victim = r.choose(func(o account) bool { return o.pool == a.pool })
	}
	if victim != nil {
		r.evicted[a.pool]++
	}
	r.leave(victim)
	r.accounts[c] = a
	r.count(a, 1)
	return victim
}

// leave stops counting a connection, if it is counted.
func (r *room) leave(c *Conn) {
	if a, ok := r.accounts[c]; ok {
		delete(r.accounts, c)
		r.count(a, -1)
	}
}

func (r *room) count(a account, change int) {
	for _, total := range []account{a, a.wholeTenant(), a.wholePool()} {
		if r.counts[total] += change; r.counts[total] == 0 {
			delete(r.counts, total)
		}
	}
}

// choose picks a connection of the tenant that has the most. It prefers an idle one, then one of the caller that has the most,
// then the least recently used.
func (r *room) choose(among func(account) bool) (victim *Conn) {
	now := time.Now()
	var highest [4]int64
	for c, a := range r.accounts {
		if !among(a) {
			continue
		}
		unused := c.unusedFor(now)
		rank := [4]int64{int64(r.counts[a.wholeTenant()]), int64(min(unused/idleAfter, 1)), int64(r.counts[a]), int64(unused)}
		if victim == nil || slices.Compare(rank[:], highest[:]) > 0 {
			victim, highest = c, rank
		}
	}
	return victim
}
