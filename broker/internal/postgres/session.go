package postgres

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

const (
	cancelTimeout   = 5 * time.Second
	farewellTimeout = time.Second
)

// Key identifies a session in cancel requests. It has the server's process ID, which clients compare with the senders of
// notifications, and a secret of the broker's own. So it is useless at the server.
type Key string

func keyOf(pid uint32, secret []byte) Key { return Key(fmt.Sprintf("%d-%x", pid, secret)) }

// Session is a connection to a server, after the login.
type Session struct {
	Key Key

	server   *tls.Conn
	cancel   func(context.Context) error
	greeting []pgproto3.Message // what a program expects after its password
}

// newSession takes the connection over from pgx.
func newSession(ctx context.Context, conn *pgconn.PgConn) (*Session, error) {
	if err := conn.SyncConn(ctx); err != nil {
		return nil, err
	}
	state, err := conn.Hijack()
	if err != nil {
		return nil, err
	}
	secret := make([]byte, 4)
	_, _ = rand.Read(secret) // it never fails
	greeting := []pgproto3.Message{&pgproto3.AuthenticationOk{}}
	for name, value := range state.ParameterStatuses {
		greeting = append(greeting, &pgproto3.ParameterStatus{Name: name, Value: value})
	}
	greeting = append(greeting, &pgproto3.BackendKeyData{ProcessID: state.PID, SecretKey: secret}, &pgproto3.ReadyForQuery{TxStatus: state.TxStatus})
	return &Session{Key: keyOf(state.PID, secret), server: state.Conn.(*tls.Conn), cancel: conn.CancelRequest, greeting: greeting}, nil
}

// Cancel asks the server to cancel the running query, and waits until it has the request. It does so even if ctx has ended,
// because many clients hang up right after asking. It may run concurrently with Relay.
func (s *Session) Cancel(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
	defer cancel()
	_ = s.cancel(ctx) // the protocol has no way to report a failure
}

// Close disconnects from the server.
func (s *Session) Close() { _ = s.server.Close() }

// Relay copies in both directions until the server disconnects, and closes both connections. If ctx ends first, Relay aborts
// the running query and tells the program the cause.
//
// It outlasts a program that hangs up, because the server continues that program's query, and a block must still reach it.
func (s *Session) Relay(ctx context.Context, program net.Conn) {
	var sending sync.WaitGroup
	defer sending.Wait()
	defer s.Close()
	defer func() { _ = program.Close() }()
	defer context.AfterFunc(ctx, func() { _, _ = program.SetDeadline(time.Now()), s.server.SetDeadline(time.Now()) })()
	if send(program, s.greeting...) != nil {
		return
	}
	sending.Go(func() {
		if _, _ = io.Copy(s.server, program); ctx.Err() == nil {
			_ = s.server.CloseWrite()
		}
	})
	results := &messageWriter{to: program}
	_, _ = io.Copy(results, s.server)
	if ctx.Err() == nil && !results.failed {
		return
	}
	s.abort(ctx)
	if results.atBoundary() {
		_ = program.SetWriteDeadline(time.Now().Add(farewellTimeout))
		WriteError(program, context.Cause(ctx))
	}
}

// abort stops the server's work for this session. Closing is not enough, since a server notices that only when it next reads
// or writes. The first cancel precedes the close, after which a pooler would forget the key. The second is for a pipelined query
// that started meanwhile. The server fails to report that one on the reset connection, and exits.
func (s *Session) abort(ctx context.Context) {
	s.Cancel(ctx)
	if tcp, ok := s.server.NetConn().(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = s.server.NetConn().Close()
	s.Cancel(ctx)
}

// messageWriter follows the lengths of the messages that pass, so that the broker's last error never lands inside a row.
type messageWriter struct {
	to     io.Writer
	failed bool

	header [5]byte // type and length
	filled int     // bytes of header
	body   int64   // bytes that the current message still lacks
}

func (m *messageWriter) Write(p []byte) (int, error) {
	n, err := m.to.Write(p)
	m.failed = err != nil
	for len(p) > 0 {
		skipped := min(m.body, int64(len(p)))
		copied := copy(m.header[m.filled:], p[skipped:])
		m.body, m.filled, p = m.body-skipped, m.filled+copied, p[int(skipped)+copied:]
		if m.filled == len(m.header) {
			m.body, m.filled = max(0, int64(binary.BigEndian.Uint32(m.header[1:]))-4), 0
		}
	}
	return n, err
}

func (m *messageWriter) atBoundary() bool { return !m.failed && m.filled == 0 && m.body == 0 }
