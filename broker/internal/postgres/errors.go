package postgres

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

// SQLSTATE codes, by which drivers choose an exception and pools decide whether to retry.
const (
	connectionRejected   = "08004"
	invalidAuthorization = "28000"
	invalidPassword      = "28P01"
	tooManyConnections   = "53300"
	cannotConnectNow     = "57P03"
)

// needsPassword ends a remedy that stores the database's URL again.
const needsPassword = " (that needs the password: see docs/leaving.md)"

var (
	errProtocol = &client.Error{Code: codes.InvalidArgument, Reason: "PROTOCOL",
		Message: "the startup messages are not valid: connect with PostgreSQL's protocol 3 and sslmode=disable"}
	errDatabaseName = &client.Error{Code: codes.InvalidArgument, Reason: "PROTOCOL",
		Message: "the database name must be 1 to 63 bytes of UTF-8"}
	errReplication = &client.Error{Code: codes.PermissionDenied, Reason: "REPLICATION",
		Message: "replication connections are not relayed, because they can copy every database on the server: connect directly instead"}
	errNoTLS = &client.Error{Code: codes.FailedPrecondition, Reason: "NO_TLS",
		Message: "the database server does not offer TLS, so the broker did not log in: check the port, and set ssl = on in postgresql.conf"}
	errHandshake = &client.Error{Code: codes.FailedPrecondition, Reason: "NO_TLS",
		Message: "the TLS handshake with the database server failed: check that it accepts TLS 1.2 or later without a client certificate"}
	errNoSCRAM = &client.Error{Code: codes.FailedPrecondition, Reason: "NO_SCRAM",
		Message: "the database server did not authenticate with SCRAM: use scram-sha-256 in pg_hba.conf, and set the role's password again if it is stored as MD5. " +
			"For a pooler without SCRAM, add require_auth=password to the URL and put or import it again" + needsPassword}
	errNoPassword = &client.Error{Code: codes.FailedPrecondition, Reason: "NO_SCRAM",
		Message: "the database server authenticated with neither SCRAM nor a password: use scram-sha-256 in pg_hba.conf"}
	errOtherCA = &client.Error{Code: codes.FailedPrecondition, Reason: "CERTIFICATE",
		Message: "the database server's certificate is not from the binding's CA: put or import the URL again, with the current CA in sslrootcert=FILE" + needsPassword}
	errOtherURL = &client.Error{Code: codes.FailedPrecondition, Reason: "DATABASE_LOGIN",
		Message: "the secret is a URL, but has no password for the binding's role and server: put it again with --broker postgres --to URL" + needsPassword}
	errService = &client.Error{Code: codes.FailedPrecondition, Reason: "DATABASE_LOGIN",
		Message: "the broker cannot configure its connection: remove PGSERVICE from its environment"}
	errSilent = &client.Error{Code: codes.Unavailable, Reason: "UPSTREAM",
		Message: "the database server timed out or closed the connection during the login: check the port and the server's log"}
	errInterrupted = &client.Error{Code: codes.Unavailable, Reason: "UNAVAILABLE",
		Message: "the broker is shutting down or cannot reach the cluster: connect again"}
)

const errorPrefix = "hexrd broker: "

// WriteError tells a program why its connection closes. The message names the broker, because drivers show it as the server's.
func WriteError(program io.Writer, err error) {
	state, message := describe(err)
	_ = send(program, &pgproto3.ErrorResponse{Severity: "FATAL", SeverityUnlocalized: "FATAL", Code: state, Message: errorPrefix + message})
}

// ReadError returns the explanation in what WriteError wrote, and whether the cause is an outage.
func ReadError(written []byte) (text string, outage bool) {
	reader := pgproto3.NewFrontend(bytes.NewReader(written), io.Discard)
	reader.SetMaxBodyLen(len(written))
	message, _ := reader.Receive()
	if refusal, ok := message.(*pgproto3.ErrorResponse); ok {
		return strings.TrimPrefix(refusal.Message, errorPrefix), refusal.Code == cannotConnectNow
	}
	return errInterrupted.Error(), true
}

// usualCause matches fixed phrases of PostgreSQL and PgBouncer.
var usualCause = regexp.MustCompile(`(password )?authentication failed|no such (user|database)|too many (clients|connections)|` +
	`no more connections allowed|unsupported startup parameter|permission denied`)

// withoutQuotes is for a server that may have seen the password, and could repeat it. Masking would not do: servers also repeat
// startup parameters, so a program could test its guesses.
func withoutQuotes(refusal *pgconn.PgError) error {
	return &pgconn.PgError{Code: refusal.Code, Message: cmp.Or(usualCause.FindString(refusal.Message), "its log has the cause, SQLSTATE "+refusal.Code)}
}

// describe leaves out the texts of libraries. It may quote the server, because SCRAM never reveals the password to it, and other
// logins' errors have passed withoutQuotes.
func describe(err error) (state, message string) {
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		message = "the database server refused the login: " + refusal.Message
		switch refusal.Code {
		case invalidPassword:
			message += ". A provisioner must store the role's current password with `hexrd put`"
		case invalidAuthorization:
			message += ". Check that the role may log in, and that pg_hba.conf admits the broker's address"
		}
		return refusal.Code, message + " (DATABASE_LOGIN)"
	}
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		e = errInterrupted
	}
	switch e.Code {
	case codes.PermissionDenied, codes.Unauthenticated, codes.NotFound:
		return invalidAuthorization, e.Error()
	case codes.ResourceExhausted:
		return tooManyConnections, e.Error()
	case codes.Unavailable, codes.DeadlineExceeded:
		return cannotConnectNow, e.Error()
	}
	return connectionRejected, e.Error()
}
