package client

import (
	"cmp"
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

// dialTimeout is how long a try waits for a connection. It leaves time for three tries within the five seconds after which a call says
// that no node answers. A first packet that is lost is sent again after a second.
const dialTimeout = 1500 * time.Millisecond

// headStart is how long a DNS record may take before the next one is dialled too.
const headStart = 250 * time.Millisecond

// dialer makes a connection to a node.
type dialer func(context.Context) (net.Conn, error)

// host makes one protocol's connections to host:port. A name may have several DNS records, one for each node, as a
// headless service of Kubernetes has.
type host struct {
	client *Client
	addr   string
	tls    *tls.Config
	pacer  *pacer
	budget *budget
	last   atomic.Pointer[string] // the record of the last dial; nil before the first
	stuck  atomic.Pointer[error]  // how far the dials since the last connection got; nil: none has begun
}

// The errors of a dial that runs out of time at each of its steps.
var (
	errLookingUp    error = &net.DNSError{IsTimeout: true}
	errConnecting   error = &net.OpError{Op: "dial", Err: context.DeadlineExceeded}
	errShakingHands       = context.DeadlineExceeded
)

func (c *Client) newHost(addr, protocol string, b *budget) *host {
	h := &host{client: c, addr: addr, tls: c.tls.Clone(), pacer: b.pacer, budget: b}
	h.tls.NextProtos = []string{protocol}
	h.tls.ServerName, _, _ = net.SplitHostPort(addr) // for proxies that look at it; the client checks the SPIFFE ID
	return h
}

// dial makes one attempt. It looks the name up before it takes a turn, so that a silent name server does not use up the budget.
func (h *host) dial(ctx context.Context) (net.Conn, error) {
	began := time.Now()
	h.stuck.CompareAndSwap(nil, &errLookingUp)
	records, err := h.client.lookUp(ctx, h.addr)
	if err != nil {
		return nil, h.fail(ctx, began, err)
	}
	h.stuck.Store(&errNoTurn)
	turn, endTurn, err := h.budget.take(ctx, h.addr)
	if err != nil {
		return nil, h.explain(err)
	}
	defer endTurn()
	if err := h.budget.paused(h.addr); err != nil { // the previous turn may have been at this address
		return nil, err
	}
	conn, err := h.dialRecords(turn, records)
	if err != nil {
		return nil, h.fail(ctx, began, err)
	}
	h.stuck.Store(nil)
	h.budget.connected()
	return conn, nil
}

// fail explains an attempt's error, and records it. An abandoned attempt says nothing about the address.
func (h *host) fail(ctx context.Context, began time.Time, err error) error {
	if ctx.Err() != nil {
		defer h.stuck.Store(nil)
		return h.whyLate()
	}
	why := h.explain(err)
	h.stuck.Store(&err)
	h.budget.failed(h.addr, time.Since(began), why)
	return why
}

// whyLate is the error of a call that stops waiting for a connection.
func (h *host) whyLate() error { return h.explain(*cmp.Or(h.stuck.Load(), &errNoTurn)) }

func (h *host) explain(err error) error {
	why := unreachable{h.addr + ": " + explainDial(err, h.client.source).why}
	behindHandshakes := errors.Is(err, errNoTurn) && h.pacer.isSlow() // and not behind attempts at machines that are gone
	if brokeInHandshake(err) || errors.Is(err, errLookingUp) || behindHandshakes {
		return errors.Join(why, errNoHandshake)
	}
	return why
}

// dialRecords tries the name's records in random order, so that a fleet spreads whenever it reconnects. The record of the last
// connection comes last, since its node may be gone.
func (h *host) dialRecords(ctx context.Context, records []string) (net.Conn, error) {
	h.stuck.Store(&errConnecting)
	records = shuffled(records)
	if last := h.last.Load(); last != nil {
		if i := slices.Index(records, *last); i >= 0 {
			records = append(slices.Delete(records, i, i+1), *last)
		}
	}
	h.last.Store(&records[0])
	lead := headStart
	if h.pacer.overloaded() {
		lead = dialTimeout
	}
	return h.race(ctx, records, min(lead, h.pacer.dialWait()/time.Duration(len(records)+1)), h.pacer.isNew())
}

// race returns the first connection that one of the records accepts. DNS may still name a deleted pod, which never
// responds, so each record has only a head start before the next one is dialled too (RFC 8305). Only an eager race also overtakes
// a slow handshake, since that multiplies the work of busy nodes.
func (h *host) race(ctx context.Context, records []string, lead time.Duration, eager bool) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		dials   sync.WaitGroup
		shaking = make(chan struct{}, 1) // one at a time, even if a busy client notices late that several records have accepted
		winner  atomic.Pointer[net.Conn]
		failed  = make(chan struct{}, len(records))
		errs    = make([]error, len(records))
	)
	for i, record := range records {
		overtake := time.NewTimer(lead)
		dials.Go(func() {
			conn, err := h.client.cfg.dialContext(ctx, "tcp", record)
			if err == nil {
				if !eager {
					overtake.Stop()
					shaking <- struct{}{}
					defer func() { <-shaking }()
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
	if err := ctx.Err(); err != nil { // TLS would compute its keys before it noticed
		_ = raw.Close()
		return nil, err
	}
	h.stuck.Store(&errShakingHands)
	conn := tls.Client(raw, h.tls)
	if err := h.pacer.measure(record, func() error { return conn.HandshakeContext(ctx) }); err != nil {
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
func (c *Client) lookUp(ctx context.Context, addr string) ([]string, error) {
	name, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, attemptLimit)
	defer cancel()
	ips, err := c.cfg.lookupHost(ctx, name)
	records := make([]string, len(ips))
	for i, ip := range ips {
		records[i] = net.JoinHostPort(ip.String(), port)
	}
	return records, err
}
