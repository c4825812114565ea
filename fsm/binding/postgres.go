package binding

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

const (
	postgresPort  = 5432
	maxIdentifier = 63 // the server truncates longer names
)

var (
	postgresScheme     = lazyregexp.New(`^postgres(ql)?(\+[a-z0-9_]{1,32})?$`)
	postgresParameters = lazyregexp.New(`^[!-~]{0,512}$`)
	// Only the form is checked here, because what package x509 accepts changes between Go releases.
	pemCertificates = lazyregexp.New(`^(-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\r\n]+-----END CERTIFICATE-----[\r\n]*)*$`)
)

func isPostgres(t *fsmpb.Target) bool { return t.GetPlace() == fsmpb.Target_PLACE_POSTGRES }

// isIdentifier reports whether s can name a role or a database.
func isIdentifier(s string) bool {
	control := func(r rune) bool { return r < ' ' || r >= 0x7f && r < 0xa0 }
	return s != "" && len(s) <= maxIdentifier && utf8.ValidString(s) && !strings.ContainsFunc(s, control)
}

var errDatabase = errors.New("database: give a name of up to 63 bytes, without control characters")

func checkPostgres(t *fsmpb.Target) error {
	switch {
	case t.GetPrefix() != "" || len(t.GetMethods()) > 0:
		return errors.New("place: a PostgreSQL target has no prefix or methods")
	case !isIdentifier(t.GetName()):
		return errors.New("name: give a role of up to 63 bytes, without control characters")
	case !isIdentifier(t.GetDatabase()):
		return errDatabase
	case t.GetScheme() != "" && !postgresScheme.MatchString(t.GetScheme()):
		return errors.New("scheme: use postgres or postgresql, optionally with a driver, such as postgresql+asyncpg")
	case !postgresParameters.MatchString(t.GetParameters()):
		return errors.New("parameters: use a URL's query of up to 512 bytes")
	case strings.Contains(strings.ToLower(t.GetParameters()), "password="):
		return errors.New("parameters: remove the password, because agents can read the parameters")
	case !pemCertificates.MatchString(t.GetCa()):
		return errors.New("ca: give only PEM certificates, without keys or comments")
	}
	return nil
}

// describeTrust returns a target's options as a URL's query, or "". It names the CA by the first half of its text's SHA-256.
func describeTrust(t *fsmpb.Target) string {
	var options []string
	if t.GetCa() != "" {
		options = append(options, fmt.Sprintf("ca=%.16x", sha256.Sum256([]byte(t.GetCa()))))
	}
	if t.GetPasswordAuth() {
		options = append(options, "password_auth")
	}
	return strings.TrimSuffix("?"+strings.Join(options, "&"), "?")
}

func checkPostgresUse(op *fsmpb.Use) error {
	switch {
	case op.GetMethod() != "" || op.GetHost() != "" || op.GetPort() != 0 || op.GetUrlPath() != "":
		return errors.New("database: a PostgreSQL connection has no method, host, port or url_path")
	case !isIdentifier(op.GetDatabase()):
		return errDatabase
	}
	return nil
}
