package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"github.com/hexrdev/hexrd/broker/internal/spare"
)

// withSpares is transport with connections that are opened beforehand, while the pool runs.
func (u Upstream) withSpares() (http.RoundTripper, *spare.Pool) {
	t := u.transport()
	pool := spare.New(func(ctx context.Context, addr string) (net.Conn, error) {
		raw, err := u.dial(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		config := t.TLSClientConfig.Clone()
		config.ServerName, _, _ = net.SplitHostPort(addr) // without a name, the handshake fails
		conn := tls.Client(raw, config)
		ctx, cancel := context.WithTimeout(ctx, t.TLSHandshakeTimeout)
		defer cancel()
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = raw.Close()
			return nil, err
		}
		return conn, nil
	})
	t.DialTLSContext = pool.Dial
	return yieldingTransport{t, pool}, pool
}

// yieldingTransport closes a service's spares when it answers 503, as uvicorn does at a limit that counts idle connections.
type yieldingTransport struct {
	next   http.RoundTripper
	spares *spare.Pool
}

func (t yieldingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if err == nil && resp.StatusCode == http.StatusServiceUnavailable {
		t.spares.Yield(net.JoinHostPort(r.URL.Hostname(), cmp.Or(r.URL.Port(), "443")))
	}
	return resp, err
}
