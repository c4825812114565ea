package outbound

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"github.com/hexrdev/hexrd/broker/internal/spare"
)

// WithSpares is transport with connections that are opened beforehand, while the pool runs.
func (u Upstream) WithSpares() (*http.Transport, *spare.Pool) {
	t := u.Transport()
	pool := spare.New(u.MaxSpares, func(ctx context.Context, addr string) (net.Conn, error) {
		raw, err := t.DialContext(ctx, "tcp", addr)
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
	return t, pool
}
