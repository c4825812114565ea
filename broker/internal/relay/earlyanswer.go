package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"

	"github.com/hexrdev/hexrd/internal/duplex"
)

type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// KeepingEarlyAnswers wraps the dialer of an HTTP transport. A service may answer before it has read a request's body, and then
// hang up. net/http would report its failed write, and drop that answer.
func KeepingEarlyAnswers(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &earlyAnswerConn{Conn: conn}, nil
	}
}

// earlyAnswerConn reports a hang-up to its reader instead of its writer, after the data that came before.
type earlyAnswerConn struct {
	net.Conn
	reset atomic.Bool
}

func (c *earlyAnswerConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	switch {
	case errors.Is(err, syscall.ECONNRESET):
		c.reset.Store(true)
	case !errors.Is(err, syscall.EPIPE):
		return n, err
	}
	return len(p), nil
}

func (c *earlyAnswerConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if errors.Is(err, io.EOF) && c.reset.Load() { // the kernel reports a reset only once, and a truncated answer must not look complete
		err = syscall.ECONNRESET
	}
	return n, err
}

// CloseWrite is for a connection that has switched protocols.
func (c *earlyAnswerConn) CloseWrite() error { return duplex.CloseWrite(c.Conn) }
