package client

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const renewalPoll = time.Second

// untilRenewal makes a dialer's connections close when the certificate file is renewed, if the client is set up for that.
func (c *Client) untilRenewal(dial dialer) dialer {
	if _, inFiles := c.source.(files); !inFiles || !c.cfg.ReconnectOnRenewal {
		return dial
	}
	return func(ctx context.Context) (net.Conn, error) {
		svid, err := c.source.GetX509SVID() // before the handshake, so that no renewal is missed
		if err != nil {
			return dial(ctx) // which explains the failure
		}
		conn, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		open, cancel := context.WithCancel(c.ctx)
		watched := &watchedConn{Conn: conn, cancel: cancel}
		watched.watch.Go(func() {
			for sleep.For(open, renewalPoll) {
				if renewed(c.source, svid) {
					_ = conn.Close()
					return
				}
			}
		})
		return watched, nil
	}
}

// renewed reports whether src has another valid certificate for the same identity. A wrong or half-copied file must not cost a
// connection that works.
func renewed(src source, old *x509svid.SVID) bool {
	svid, err := src.GetX509SVID()
	return err == nil && renews(svid, old, src)
}

func renews(svid, old *x509svid.SVID, src source) bool {
	if svid.ID != old.ID || svid.Certificates[0].Equal(old.Certificates[0]) {
		return false
	}
	_, _, err := x509svid.Verify(svid.Certificates, src)
	return err == nil
}

// watchedConn owns the goroutine that watches its certificate.
type watchedConn struct {
	net.Conn
	cancel context.CancelFunc
	watch  sync.WaitGroup
}

func (c *watchedConn) Close() error {
	defer c.watch.Wait()
	c.cancel()
	return c.Conn.Close()
}
