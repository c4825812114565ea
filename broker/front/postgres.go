package front

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/postgres"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/duplex"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// startupTimeout is PostgreSQL's default authentication_timeout. A busy event loop may be slow to send its password.
	startupTimeout = time.Minute
	acceptPause    = 100 * time.Millisecond
)

var (
	errPassword = &client.Error{Code: codes.PermissionDenied, Reason: "WRONG_KEY",
		Message: "wrong password for this address: use the URL that `hexrd run` set for this run. Beside a sidecar, the password is a placeholder such as hexr~db~app"}
	errOldBroker = &client.Error{Code: codes.FailedPrecondition, Reason: "NO_BROKER",
		Message: "this broker is too old to relay PostgreSQL: upgrade it. For the dev cluster, run `hexrd dev stop`"}
)

// postgresFront passes a program's database connections to the broker.
type postgresFront struct {
	front *Front
	// senders has the *Front of each open session, by postgres.Key. A cancel request has no password that could name its role.
	senders sync.Map
	// unknown admits one cancel request without a known session at a time, so that strangers can't use up the broker's connections.
	unknown sync.Mutex
}

// serve accepts connections until ctx ends, and closes l.
func (p *postgresFront) serve(ctx context.Context, l net.Listener) {
	var open sync.WaitGroup
	defer open.Wait()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		program, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of file descriptors, until a connection closes
			sleep.For(ctx, acceptPause)
			continue
		}
		open.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = program.Close() })()
			p.greet(ctx, program)
		})
	}
}

// greet reads a program's startup messages, has them handled, and closes the connection.
func (p *postgresFront) greet(ctx context.Context, program net.Conn) {
	defer func() { _ = program.Close() }()
	var startTLS func() io.ReadWriter
	if config := p.front.cfg.PostgresTLS; config != nil {
		startTLS = func() io.ReadWriter {
			program = tls.Server(program, config)
			return program
		}
	}
	_ = program.SetDeadline(time.Now().Add(startupTimeout))
	startup, password, err := postgres.Accept(program, startTLS)
	if err == nil {
		_ = program.SetDeadline(time.Time{})
		err = p.handle(ctx, program, startup, password)
	}
	if err != nil {
		postgres.WriteError(program, err)
	}
}

func (p *postgresFront) handle(ctx context.Context, program net.Conn, startup postgres.Startup, password string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://broker"+wire.PostgresURI, bytes.NewReader(startup.Packet))
	if err != nil {
		return err
	}
	if startup.Cancel != "" {
		p.cancel(r, startup.Cancel)
		return nil
	}
	named := wire.Placeholders.FindString(password) // the password is KEY.PLACEHOLDER
	if key, ok := strings.CutSuffix(password, named); named == "" || !ok || !p.front.isKey(strings.TrimSuffix(key, ".")) {
		return errPassword
	}
	r.Header = http.Header{"Authorization": {named}, "Connection": {"Upgrade"}, "Upgrade": {wire.PostgresProtocol}}
	var refusal bytes.Buffer
	if err := p.relay(r, program, &refusal); err != nil {
		p.front.failures.log.Refused(err)
		postgres.WriteError(&refusal, err)
	}
	if refusal.Len() > 0 && ctx.Err() == nil {
		p.front.failures.noteDatabase(named, refusal.Bytes())
		_, _ = refusal.WriteTo(program)
	}
	return nil
}

// cancel passes a cancel request on. Like a server, it does not say whether the key was right.
func (p *postgresFront) cancel(r *http.Request, key postgres.Key) {
	sender, ok := p.senders.Load(key)
	if t := p.front.cfg.Tunnels; !ok && t != nil && t.lasting { // the port's previous front may have the session
		p.unknown.Lock()
		defer p.unknown.Unlock()
		sender, ok = p.front, true
	}
	if ok {
		if resp, err := sender.(*Front).roundTrip(r); err == nil {
			_ = resp.Body.Close()
		}
	}
}

// relay opens a session with the sender's token, and connects the program to it. If the broker refuses, its message goes to refusal.
func (p *postgresFront) relay(r *http.Request, program net.Conn, refusal io.Writer) error {
	via, err := p.front.route(r)
	if err != nil {
		return err
	}
	resp, err := via.send(r)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.Header.Get("Content-Type") == wire.PostgresRefusal {
		_, _ = io.Copy(refusal, io.LimitReader(resp.Body, wire.MaxRefusal))
		return nil
	}
	session, switched := resp.Body.(io.ReadWriteCloser)
	if !switched {
		return errOldBroker
	}
	key := postgres.Key(resp.Header.Get(wire.CancelKeyHeader))
	p.senders.Store(key, via.sender)
	defer p.senders.Delete(key)
	duplex.Join(r.Context(), program, session)
	return nil
}
