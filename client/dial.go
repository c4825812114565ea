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

// host makes one protocol's connections to host:port. A name may have several DNS records, one for each node, as a
// headless service of Kubernetes has.
type host struct {
	addr     string
	resolver *net.Resolver // nil: the system's
	tls      *tls.Config
	pacer    *pacer
	last     atomic.Pointer[string] // the record of the last dial; nil before the first
}

// dialer makes connections for one protocol.
func (c *Client) dialer(addr, protocol string, p *pacer) dialer {
	h := &host{addr: addr, resolver: c.cfg.resolver, tls: c.tls.Clone(), pacer: p}
	h.tls.NextProtos = []string{protocol}
	h.tls.ServerName, _, _ = net.SplitHostPort(addr) // for proxies that look at it; the client checks the SPIFFE ID
	return func(ctx context.Context) (net.Conn, error) {
		if err := p.wait(ctx); err != nil {
			return nil, err
		}
		conn, err := h.dial(ctx)
		if err == nil {
			return conn, nil
		}
		why := unreachable{addr + ": " + explainDial(err, c.source).why}
		if brokeInHandshake(err) {
			return nil, errors.Join(why, errNoHandshake)
		}
		return nil, why
	}
}

// dial tries the name's records in random order, so that a fleet spreads whenever it reconnects. The record of the last
// connection comes last, since its node may be gone.
func (h *host) dial(ctx context.Context) (net.Conn, error) {
	last := h.last.Load()
	limit, lead, eager := dialTimeout, headStart, h.pacer.isNew()
	if h.pacer.overloaded() {
		limit, lead, eager = patientDial, dialTimeout, false
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	records, err := lookUp(ctx, h.resolver, h.addr)
	if err != nil {
		return nil, err
	}
	if records = shuffled(records); last != nil {
		if i := slices.Index(records, *last); i >= 0 {
			records = append(slices.Delete(records, i, i+1), *last)
		}
	}
	h.last.Store(&records[0])
	return h.race(ctx, records, min(lead, limit/time.Duration(len(records)+1)), eager)
}

// race returns the first connection that one of the records accepts. DNS may still name a deleted pod, which never
// responds, so each record has only a head start before the next one is dialled too (RFC 8305). Only an eager race also overtakes
// a slow handshake, since that multiplies the work of busy nodes.
func (h *host) race(ctx context.Context, records []string, lead time.Duration, eager bool) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		dials  sync.WaitGroup
		winner atomic.Pointer[net.Conn]
		failed = make(chan struct{}, len(records))
		errs   = make([]error, len(records))
	)
	for i, record := range records {
		overtake := time.NewTimer(lead)
		dials.Go(func() {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", record)
			if err == nil {
				if !eager {
					overtake.Stop()
				}
				conn, err = h.handshake(ctx, conn, record)
			}
			switch {
			case err != nil:
				errs[i] = err
				failed <- struct{}{}
			case winner.CompareAndSwap(nil, &conn):
				h.last.Store(&record)
				cancel()
			default:
				_ = conn.Close()
			}
		})
		select {
		case <-failed:
		case <-overtake.C:
		case <-ctx.Done(): // the remaining dials fail at once
		}
	}
	dials.Wait()
	if conn := winner.Load(); conn != nil {
		return *conn, nil
	}
	return nil, errs[max(0, slices.IndexFunc(errs, brokeInHandshake))] // the name is not down if one record listens
}

func (h *host) handshake(ctx context.Context, raw net.Conn, record string) (net.Conn, error) {
	conn, began := tls.Client(raw, h.tls), time.Now()
	err := conn.HandshakeContext(ctx)
	h.pacer.note(record, time.Since(began), err)
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

// shuffled keeps the clients of a fleet from all choosing the same node.
func shuffled(addrs []string) []string {
	addrs = slices.Clone(addrs)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs
}

// lookUp returns ip:port for each DNS record of host:port.
func lookUp(ctx context.Context, resolver *net.Resolver, addr string) ([]string, error) {
	name, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	records, err := resolver.LookupHost(ctx, name)
	for i, ip := range records {
		records[i] = net.JoinHostPort(ip, port)
	}
	return records, err
}
