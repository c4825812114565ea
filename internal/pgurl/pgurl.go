// Package pgurl converts between PostgreSQL connection URLs and the targets of a binding.
package pgurl

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	// Service is the service of a binding whose targets are databases.
	Service = "postgres"
	// DefaultPort applies to a target without a port.
	DefaultPort = 5432

	defaultScheme = "postgresql"
)

var (
	// scheme includes SQLAlchemy's, such as postgresql+asyncpg.
	scheme = regexp.MustCompile(`^postgres(ql)?(\+[a-z0-9_]{1,32})?://`)
	// transport matches the parameters about TLS and authentication, which the broker decides.
	transport = regexp.MustCompile(`^(ssl|gss|krb)|^(channel_binding|require_auth|requiressl|passfile|uselibpqcompat)$`)

	errForm = errors.New("use postgresql://ROLE@HOST[:PORT]/DATABASE, with one host and with special characters percent-encoded")
)

// Is reports whether text starts like a PostgreSQL URL.
func Is(text string) bool { return scheme.MatchString(text) }

// Parse splits a URL into its target and its password, which may be empty. Errors never quote the URL.
func Parse(text string) (_ *hexrv1.Target, password string, _ error) {
	u, err := url.Parse(text)
	// An @ after the host suggests an unescaped password, part of which would become public as the host.
	if err != nil || !Is(text) || u.Fragment != "" || strings.Contains(u.EscapedPath()+u.RawQuery, "@") {
		return nil, "", errForm
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	t := &hexrv1.Target{Place: hexrv1.Place_POSTGRES, Host: host, Name: u.User.Username(), Database: strings.TrimPrefix(u.Path, "/")}
	if u.Scheme != defaultScheme {
		t.Scheme = u.Scheme
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), strconv.Itoa(DefaultPort)), 10, 16)
	if err != nil || port == 0 {
		return nil, "", errors.New("the port must be between 1 and 65535")
	}
	if port != DefaultPort {
		t.Port = uint32(port)
	}
	if password, err = applyQuery(t, u.RawQuery); err != nil {
		return nil, "", err
	}
	if t.Name == "" || t.Host == "" || strings.Contains(t.Host, ",") {
		return nil, "", errForm
	}
	t.Database = cmp.Or(t.Database, t.Name) // as in libpq
	inUser, _ := u.User.Password()
	return t, cmp.Or(password, inUser), nil
}

// applyQuery keeps the parameters that are meant for the program's driver, in their own spelling. It returns the password
// if the query has one.
func applyQuery(t *hexrv1.Target, query string) (password string, _ error) {
	var kept []string
	for field := range strings.SplitSeq(query, "&") {
		decoded, err := url.PathUnescape(field) // libpq does not read + as a space
		if err != nil {
			return "", errForm
		}
		switch name, value, _ := strings.Cut(decoded, "="); strings.ToLower(name) {
		case "":
		case "user":
			t.Name = value
		case "dbname", "database":
			t.Database = value
		case "password":
			password = value
		case "require_auth":
			t.PasswordAuth = slices.Contains(strings.Split(value, ","), "password")
		case "host", "hostaddr", "port", "service":
			return "", errForm
		case "sslkey", "sslidentity":
			return "", errors.New("the broker logs in with a password, and cannot present a client certificate")
		default:
			if !transport.MatchString(strings.ToLower(name)) {
				kept = append(kept, strings.ReplaceAll(field, " ", "%20"))
			}
		}
	}
	t.Parameters = strings.Join(kept, "&")
	return password, nil
}

// Parameter returns the last value of a parameter in a URL's query, or "".
func Parameter(text, name string) (value string) {
	_, query, _ := strings.Cut(text, "?")
	for field := range strings.SplitSeq(query, "&") {
		decoded, _ := url.PathUnescape(field) // Parse reports the error
		if n, v, _ := strings.Cut(decoded, "="); strings.EqualFold(n, name) {
			value = v
		}
	}
	return value
}

// Text names a target's role, server and database. Targets with the same text are the same login.
func Text(t *hexrv1.Target) string {
	host := t.GetHost()
	if port := t.GetPort(); port != 0 && port != DefaultPort {
		host += fmt.Sprint(":", port)
	}
	return withDatabase(url.URL{Scheme: defaultScheme, User: url.User(t.GetName()), Host: host}, t)
}

// Local returns the URL with which a program reaches a target through the front at a loopback address.
func Local(t *hexrv1.Target, address, password string) string {
	noTLS := "sslmode=disable"
	switch _, driver, _ := strings.Cut(t.GetScheme(), "+"); driver { // SQLAlchemy passes parameters as keyword arguments
	case "asyncpg":
		noTLS = "ssl=disable"
	case "pg8000":
		noTLS = ""
	}
	query := strings.Trim(t.GetParameters()+"&"+noTLS, "&")
	return withDatabase(url.URL{Scheme: cmp.Or(t.GetScheme(), defaultScheme), User: url.UserPassword(t.GetName(), password), Host: address, RawQuery: query}, t)
}

func withDatabase(u url.URL, t *hexrv1.Target) string {
	u.Path, u.RawPath = "/"+t.GetDatabase(), "/"+strings.ReplaceAll(url.PathEscape(t.GetDatabase()), "@", "%40")
	return u.String()
}
