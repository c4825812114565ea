package cluster

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync"
	"time"
)

// lookupPause is how long a name that did not resolve is not looked up again.
const lookupPause = 2 * time.Second

// tcpDialer opens TCP connections to other nodes, and remembers the names that don't resolve. Raft and gRPC redial a missing peer
// many times a second, and in a pod each failed lookup sends two queries for every search domain. The zero value is ready for use.
type tcpDialer struct {
	dialer net.Dialer

	mu     sync.Mutex
	failed map[string]failedLookup // by address
}

type failedLookup struct {
	err error
	at  time.Time
}

func (d *tcpDialer) dial(ctx context.Context, addr string) (net.Conn, error) {
	if err := d.recentFailure(addr); err != nil {
		return nil, err
	}
	conn, err := d.dialer.DialContext(ctx, "tcp", addr)
	// A caller that gave up says nothing about the name.
	if dns, ok := errors.AsType[*net.DNSError](err); ok && !dns.IsTimeout && ctx.Err() == nil {
		d.remember(addr, err)
	}
	return conn, err
}

func (d *tcpDialer) recentFailure(addr string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.failed, func(_ string, f failedLookup) bool { return time.Since(f.at) >= lookupPause })
	return d.failed[addr].err
}

func (d *tcpDialer) remember(addr string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failed == nil {
		d.failed = map[string]failedLookup{}
	}
	d.failed[addr] = failedLookup{err, time.Now()}
}
