package client

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
)

// protocol is what a connection speaks.
type protocol int

const (
	protoGRPC protocol = iota
	protoSession
	protocols // how many there are
)

// alpn has the protocols' names in the TLS handshake.
var alpn = [protocols]string{protoGRPC: "h2", protoSession: "hexr-session"}

// target is where an attempt connects to.
type target struct {
	node     *node
	record   string // ip:port
	protocol protocol
}

// dialer makes one connection. Only ctx limits its time.
type dialer func(context.Context, target) (net.Conn, error)

// dial connects, and completes the TLS handshake.
func (c *Client) dial(ctx context.Context, to target) (net.Conn, error) {
	raw, err := c.cfg.dialContext(ctx, "tcp", to.record)
	if err != nil {
		return nil, c.explain(err)
	}
	to.node.records.note(to.record, errSlowHandshake)
	cfg := c.tls.Clone()
	cfg.NextProtos = []string{alpn[to.protocol]}
	cfg.ServerName, _, _ = net.SplitHostPort(to.node.addr) // for proxies that look at it; the client checks the SPIFFE ID
	conn := tls.Client(raw, cfg)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, c.explain(err)
	}
	return conn, nil
}

// lookUp returns ip:port for each DNS record of host:port. It takes as long as the system's resolver allows.
func (c *Client) lookUp(ctx context.Context, addr string) ([]string, error) {
	name, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ips, err := c.cfg.lookupHost(ctx, name)
	if err != nil {
		return nil, c.explain(err)
	}
	records := make([]string, len(ips))
	for i, ip := range ips {
		records[i] = net.JoinHostPort(ip.String(), port)
	}
	return records, nil
}

func (c *Client) explain(err error) error {
	if errors.Is(err, context.Canceled) { // nobody reads it, and explaining may load the SVID
		return err
	}
	why := explainDial(err, c.source)
	if brokeInHandshake(err) {
		return errors.Join(why, errMayListen)
	}
	return why
}

// shuffled keeps the clients of a fleet from all choosing the same node.
func shuffled(addrs []string) []string {
	addrs = slices.Clone(addrs)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs
}
