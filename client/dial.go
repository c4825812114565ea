package client

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The protocols that the client speaks, as the TLS handshake names them.
const (
	alpnGRPC    = "h2"
	alpnSession = "hexr-session"
)

// dialTimeout leaves time for three tries within the five seconds after which a call says that no node
// answers. A first packet that is lost is sent again after a second.
const dialTimeout = 1500 * time.Millisecond

// headStart is how long a DNS record may take before the next one is dialled too.
const headStart = 250 * time.Millisecond

// dialer makes a connection to a node.
type dialer func(context.Context) (net.Conn, error)

// host is where a node is: host:port. A name may have several DNS records, one for each node, as a
// headless service of Kubernetes has. All connections go to the same one until that can't be reached.
type host struct {
	addr     string
	resolver *net.Resolver // nil: the system's
	record   atomic.Uint32
}

func newHost(addr string, resolver *net.Resolver) *host {
	h := &host{addr: addr, resolver: resolver}
	h.record.Store(rand.Uint32N(1 << 16)) // not every client's first is the same
	return h
}

// dialer makes connections for one protocol.
func (h *host) dialer(protocol string, cfg *tls.Config, src source) dialer {
	cfg = cfg.Clone()
	cfg.NextProtos = []string{protocol}
	cfg.ServerName, _, _ = net.SplitHostPort(h.addr) // for proxies that look at it; the client checks the SPIFFE ID
	return func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		conn, err := h.dial(ctx, tls.Dialer{Config: cfg})
		if err == nil {
			return conn, nil
		}
		why := unreachable{h.addr + ": " + explainDial(err, src).why}
		if brokeInHandshake(err) {
			return nil, errors.Join(why, errNoHandshake)
		}
		return nil, why
	}
}

// dial returns the first connection that one of the name's records accepts. DNS may still name a deleted pod, which never
// responds, so each record has only a head start before the next one is dialled too (RFC 8305).
func (h *host) dial(ctx context.Context, d tls.Dialer) (net.Conn, error) {
	records, err := lookUp(ctx, h.resolver, h.addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		dials  sync.WaitGroup
		winner atomic.Pointer[net.Conn]
		failed = make(chan struct{}, len(records))
		errs   = make([]error, len(records))
	)
	first := h.record.Load()
	for i := range records {
		record := first + uint32(i)
		dials.Go(func() {
			conn, err := d.DialContext(ctx, "tcp", records[int(record)%len(records)])
			switch {
			case err != nil:
				errs[i] = err
				failed <- struct{}{}
			case winner.CompareAndSwap(nil, &conn):
				h.record.Store(record)
				cancel()
			default:
				_ = conn.Close()
			}
		})
		select {
		case <-failed:
		case <-time.After(min(headStart, dialTimeout/time.Duration(len(records)+1))):
		case <-ctx.Done(): // the remaining dials fail at once
		}
	}
	dials.Wait()
	if conn := winner.Load(); conn != nil {
		return *conn, nil
	}
	h.record.CompareAndSwap(first, first+1)
	return nil, errs[0]
}

// lookUp returns ip:port for each DNS record of host:port, always in the same order.
func lookUp(ctx context.Context, resolver *net.Resolver, addr string) ([]string, error) {
	name, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	records, err := resolver.LookupHost(ctx, name)
	for i, ip := range records {
		records[i] = net.JoinHostPort(ip, port)
	}
	slices.Sort(records) // DNS servers change their order
	return records, err
}
