package postgres

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

const (
	// loginTimeout leaves a serverless database time to wake up.
	loginTimeout = 30 * time.Second
	// maxLoginMessage bounds what a server can make the broker allocate.
	maxLoginMessage = 64 << 10

	// settings overrides what pgx would take from PG* variables, ~/.pgpass and ~/.postgresql. Without require_auth, pgx sends
	// the password in clear text to any server that asks. pgx's own TLS is off because dialTLS gives it a verified connection.
	settings = "host=unset port=1 user=unset password=unset connect_timeout=0 target_session_attrs=any " +
		"sslmode=disable sslnegotiation=postgres sslcertmode=disable sslrootcert='' sslcert='' sslkey='' " +
		"min_protocol_version=3.0 max_protocol_version=3.0 channel_binding=prefer require_auth=scram-sha-256"
)

// Network says how the broker reaches database servers.
type Network struct {
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	CAs  *x509.CertPool // nil: the system's
	// Explain turns an error of Dial, or of verifying a certificate, into a *client.Error.
	Explain func(context.Context, error) error
}

// Login opens a session with the server, role and database of the target that the cluster allowed. The caller must Close it.
func (n Network) Login(ctx context.Context, used client.Used, startup Startup) (*Session, error) {
	cfg, err := pgconn.ParseConfig(settings)
	if err != nil { // the one variable that settings cannot override
		return nil, errService
	}
	if cfg.Password, err = passwordOf(used); err != nil {
		return nil, err
	}
	defer func() { cfg.Password = "" }() // the session keeps cfg for its cancel requests
	t := used.Target
	cfg.Host, cfg.Port, cfg.User, cfg.Database = t.GetHost(), uint16(cmp.Or(t.GetPort(), pgurl.DefaultPort)), t.GetName(), t.GetDatabase()
	if t.GetPasswordAuth() {
		cfg.RequireAuth += ",password,md5"
	}
	cfg.RuntimeParams, cfg.MaxProtocolMessageBodyLen = startup.parameters, maxLoginMessage
	cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil } // Dial resolves it
	cfg.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) {
		return n.dialTLS(ctx, address, t)
	}

	ctx, cancel := context.WithTimeoutCause(ctx, loginTimeout, errSilent)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), explainLogin(err, t))
	}
	s, err := newSession(ctx, conn)
	if err != nil {
		_ = conn.Close(ctx)
		return nil, errSilent
	}
	return s, nil
}

// Try logs in and disconnects.
func (n Network) Try(ctx context.Context, used client.Used) error {
	startup := Startup{parameters: map[string]string{"application_name": "hexrd"}}
	if options := pgurl.Parameter("?"+used.Target.GetParameters(), "options"); options != "" { // some services route by it
		startup.parameters["options"] = options
	}
	s, err := n.Login(ctx, used, startup)
	if err != nil {
		_, message := describe(err)
		return errors.New(message)
	}
	defer s.Close()
	_ = send(s.server, &pgproto3.Terminate{}) // it only keeps a complaint out of the server's log
	return nil
}

// passwordOf also accepts a whole URL as the secret, because providers and .env files have passwords in that form.
func passwordOf(used client.Used) (string, error) {
	value := used.Value.Text()
	if !pgurl.Is(value) {
		return value, nil
	}
	t, password, err := pgurl.Parse(value)
	if err != nil || password == "" {
		return "", errOtherURL
	}
	t.Database = used.Target.GetDatabase() // a role has one password for all of a server's databases
	if pgurl.Text(t) != pgurl.Text(used.Target) {
		return "", errOtherURL
	}
	return password, nil
}

// dialTLS connects as sslmode=verify-full does. pgx could do that too, but its errors differ only in their text.
func (n Network) dialTLS(ctx context.Context, address string, t *hexrv1.Target) (_ net.Conn, err error) {
	conn, err := n.Dial(ctx, "tcp", address)
	if err != nil {
		return nil, n.Explain(ctx, err)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() {
		if err != nil {
			_ = conn.Close()
		}
	}()
	if err := send(conn, &pgproto3.SSLRequest{}); err != nil {
		return nil, errSilent
	}
	var answer [1]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return nil, errSilent
	}
	if answer[0] != 'S' {
		return nil, errNoTLS
	}
	secure := tls.Client(conn, n.tlsConfig(t))
	switch err := secure.HandshakeContext(ctx); {
	case is[x509.UnknownAuthorityError](err) && t.GetCa() != "":
		return nil, errOtherCA
	case is[*tls.CertificateVerificationError](err):
		return nil, n.Explain(ctx, err)
	case err != nil:
		return nil, errHandshake
	}
	return secure, nil
}

func explainLogin(err error, t *hexrv1.Target) error {
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && t.GetPasswordAuth() {
		return withoutQuotes(refusal)
	}
	switch {
	case is[*client.Error](err), is[*pgconn.PgError](err):
		return err
	case is[*net.OpError](err), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return errSilent
	case t.GetPasswordAuth():
		return errNoPassword
	}
	return errNoSCRAM
}

func is[E error](err error) bool { return errors.As(err, new(E)) }
