package sandbox

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/duplex"
)

const drainTimeout = 2 * time.Second

// drain makes closing a connection wait until the node has closed it too. The node has then read the program's last put, and has
// either proposed or canceled it, so a later query of the audit misses nothing.
type drain struct{ timedOut atomic.Bool }

func (d *drain) wrap(dial dialer) dialer {
	return func(ctx context.Context) (net.Conn, error) {
		conn, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		return drainedConn{conn, d}, nil
	}
}

type drainedConn struct {
	net.Conn
	drain *drain
}

func (c drainedConn) CloseWrite() error { return duplex.CloseWrite(c.Conn) }

func (c drainedConn) Close() error {
	_, _ = c.CloseWrite(), c.SetReadDeadline(time.Now().Add(drainTimeout))
	if _, err := io.Copy(io.Discard, c.Conn); errors.Is(err, os.ErrDeadlineExceeded) {
		c.drain.timedOut.Store(true)
	}
	return c.Conn.Close()
}
