package ship

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	sendTimeout = 30 * time.Second
	hangUpWait  = 20 * time.Millisecond // beyond a round trip; every batch waits so long
)

// syslog sends rows as RFC 5424 messages over TCP or TLS, with their lengths before them (RFC 6587, RFC 5425).
//
// Syslog has no acknowledgements. So each batch has a connection of its own: the shipper ends its side, and the server
// ends the other one after it has read everything. If the server fails before, the connection breaks, and the batch is sent again.
type syslog struct {
	addr   string
	tls    *tls.Config // nil: TCP alone
	encode format
}

type halfCloser interface {
	net.Conn
	CloseWrite() error
}

func (s *syslog) Send(ctx context.Context, rows []*hexrv1.AuditRow) error {
	var batch bytes.Buffer
	for _, r := range rows {
		message, err := s.message(r)
		if err != nil {
			return err
		}
		fmt.Fprintf(&batch, "%d %s", len(message), message)
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	began := time.Now()
	conn, err := s.dial(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if err := deliver(conn, batch.Bytes(), time.Since(began)); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// deliver returns once the server has read a batch.
func deliver(conn halfCloser, batch []byte, roundTrip time.Duration) error {
	if _, err := conn.Write(batch); err != nil {
		return err
	}
	if err := checkOpen(conn, roundTrip+hangUpWait); err != nil {
		return err
	}
	if err := conn.CloseWrite(); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, conn)
	if errors.Is(err, io.ErrUnexpectedEOF) { // the server ended TCP, and did not say so in TLS
		return nil
	}
	return err
}

// checkOpen waits a moment to see whether the server hangs up by itself, as a full server or a proxy without a backend does.
// After the shipper has ended its own side, that would look as if the server had read everything.
func checkOpen(conn net.Conn, wait time.Duration) error {
	if err := conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, conn); !errors.Is(err, os.ErrDeadlineExceeded) {
		return cmp.Or(err, errors.New("the syslog server closed the connection in the middle of a batch"))
	}
	return conn.SetReadDeadline(time.Time{})
}

func (s *syslog) dial(ctx context.Context) (halfCloser, error) {
	if s.tls == nil {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", s.addr)
		if err != nil {
			return nil, err
		}
		return conn.(*net.TCPConn), nil
	}
	conn, err := (&tls.Dialer{Config: s.tls}).DialContext(ctx, "tcp", s.addr)
	if err != nil {
		return nil, err
	}
	return conn.(*tls.Conn), nil
}

func (s *syslog) MaxPages() int { return backlogPages }

func (s *syslog) Close() error { return nil }

// message is <PRIORITY>1 TIME HOST APP PROCESS MESSAGE-ID STRUCTURED-DATA TEXT. The priority is of the facility "log audit".
func (s *syslog) message(r *hexrv1.AuditRow) ([]byte, error) {
	text, err := s.encode(r)
	if err != nil {
		return nil, err
	}
	const logAudit, warning, info = 13 * 8, 4, 6
	severity := info
	if r.Refused() {
		severity = warning
	}
	head := fmt.Sprintf("<%d>1 %s %s hexrd - %s - ", logAudit+severity, r.GetTime().AsTime().Format("2006-01-02T15:04:05.000000Z07:00"), r.GetNode(), r.GetOperation())
	return append([]byte(head), text...), nil
}
