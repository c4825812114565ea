// Package binding decides where a secret may be used outside of hexrd. A binding lists the requests that brokers put a
// value into. A cloud role stands in place of a value: one cloud takes tokens for it.
package binding

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	maxBinding   = 2 << 10
	maxCAs       = 10 << 10 // a page of 1,000 secrets must fit into a message
	maxService   = 63
	maxLead      = 512
	maxHost      = 253
	maxDescribed = 800 // all hosts and prefixes are in the detail of an audit row, beside other words
	maxPort      = 65535
)

// MaxTargets is how many a binding may have.
const MaxTargets = 8

// Describe tells auditors where brokers may send a value from now on.
func Describe(b *fsmpb.Binding) string {
	if len(b.GetTargets()) == 0 {
		return "not brokered"
	}
	var places []string
	for _, t := range b.GetTargets() {
		place := fmt.Sprintf("%s:%d%s", t.GetHost(), portOf(t), t.GetPrefix())
		if inPath(t) {
			place += "/" + t.GetBefore() + "{}"
		}
		if isPostgres(t) {
			place = "postgresql://" + url.PathEscape(t.GetName()) + "@" + place + "/" + url.PathEscape(t.GetDatabase()) + describeTrust(t)
		}
		places = append(places, place)
	}
	text := "for " + strings.Join(places, " and ")
	if e := b.GetExchange(); e != nil {
		text += " with tokens from " + e.GetUrl()
	}
	return text
}

// Check says what is wrong with a binding. One without anything makes a plain secret.
func Check(b *fsmpb.Binding) error {
	switch {
	case b.GetService() == "" && len(b.GetTargets()) == 0 && b.GetExchange() == nil && b.GetLead() == "":
		return nil
	case b.GetService() != "" && (len(b.GetService()) > maxService || !isWord(b.GetService())):
		return errors.New("service: use up to 63 letters, digits, dots, dashes and underscores")
	case len(b.GetTargets()) == 0 || len(b.GetTargets()) > MaxTargets:
		return fmt.Errorf("targets: give 1 to %d", MaxTargets)
	case b.GetLead() != "" && (len(b.GetLead()) > maxLead || !graphic(b.GetLead()) || strings.Contains(b.GetLead(), placeholderMark)):
		return fmt.Errorf("lead: use up to %d ASCII characters, without spaces or %s", maxLead, placeholderMark)
	case b.GetLead() != "" && isPostgres(b.GetTargets()[0]):
		return errors.New("lead: a PostgreSQL password takes none")
	}
	certificates := 0 // bytes
	for i, t := range b.GetTargets() {
		if certificates += len(t.GetCa()); certificates > maxCAs {
			return fmt.Errorf("targets: their CA certificates exceed %d bytes in total; give only each server's own CA", maxCAs)
		}
		if err := checkTarget(t); err != nil {
			return fmt.Errorf("targets[%d].%w", i, err)
		}
		if isPostgres(t) != isPostgres(b.GetTargets()[0]) || isPostgres(t) && b.GetExchange() != nil {
			return errors.New("targets: a PostgreSQL password can't also have HTTP targets or an exchange")
		}
	}
	if e := b.GetExchange(); e != nil {
		if err := checkExchange(e); err != nil {
			return fmt.Errorf("exchange.%w", err)
		}
	}
	if proto.Size(b)-proto.Size(b.GetExchange())-certificates > maxBinding || len(Describe(b)) > maxDescribed {
		return fmt.Errorf("targets: they exceed %d bytes in total, or their addresses exceed %d; use fewer", maxBinding, maxDescribed)
	}
	return nil
}

func checkTarget(t *fsmpb.Target) error {
	switch {
	case !isHost(t.GetHost()):
		return errors.New("host: use a full DNS name in lower case, such as api.example.com, not an IP address or a wildcard")
	case t.GetPort() > maxPort:
		return errors.New("port: use 1 to 65535, or 0 for the default")
	case !isPrefix(t.GetPrefix()):
		return errors.New("prefix: use whole path segments without a trailing slash, such as /v1, or leave it empty for all paths")
	}
	for _, m := range t.GetMethods() {
		if !methodName.MatchString(m) || neverSent(m) {
			return errors.New("methods: use upper case, such as POST; TRACE and CONNECT are not allowed")
		}
	}
	return checkPlace(t)
}

// checkPlace checks where in a request the value goes.
func checkPlace(t *fsmpb.Target) error {
	name, before := t.GetName(), t.GetBefore()
	if before != "" && t.GetPlace() != fsmpb.Target_PLACE_HEADER && !inPath(t) {
		return errors.New("before: only a header or a path segment can have text before the value")
	}
	if t.GetAlsoBearer() && (t.GetPlace() != fsmpb.Target_PLACE_HEADER || strings.EqualFold(name, "Authorization")) {
		return errors.New("also_bearer: it requires a header other than Authorization")
	}
	if !isPostgres(t) && t.GetDatabase()+t.GetScheme()+t.GetParameters() != "" {
		return errors.New("place: only POSTGRES takes a database, a scheme or parameters")
	}
	if !isPostgres(t) && (t.GetCa() != "" || t.GetPasswordAuth()) {
		return errors.New("place: only POSTGRES takes ca or password_auth")
	}
	switch t.GetPlace() {
	case fsmpb.Target_PLACE_POSTGRES:
		return checkPostgres(t)
	case fsmpb.Target_PLACE_PATH:
		return checkSegment(t)
	case fsmpb.Target_PLACE_BEARER:
		if name != "" {
			return errors.New("name: a bearer token always goes in the Authorization header")
		}
	case fsmpb.Target_PLACE_HEADER:
		if !headerName.MatchString(name) || !mayHoldValue(name) {
			return errors.New("name: use the service's API key header; headers that servers log or that control the connection are not allowed")
		}
		if !printable(before) {
			return errors.New("before: use printable ASCII")
		}
	case fsmpb.Target_PLACE_BASIC:
		if !printable(name) || strings.Contains(name, ":") {
			return errors.New("name: a user name must be printable ASCII without a colon")
		}
	case fsmpb.Target_PLACE_QUERY:
		if !isWord(name) {
			return errors.New("name: a parameter name may contain only letters, digits, dots, dashes and underscores")
		}
	default:
		return errors.New("place: say where the value goes: BEARER, HEADER, BASIC, QUERY, PATH or POSTGRES")
	}
	return nil
}

// otherHeaders have a meaning for the connection or the server, or end up in logs.
var otherHeaders = []string{
	"connection", "cookie", "expect", "forwarded", "host", "keep-alive", "origin", "referer", "te", "trailer", "transfer-encoding",
	"upgrade", "user-agent", "via",
}

func mayHoldValue(header string) bool {
	h := strings.ToLower(header)
	return !slices.Contains(otherHeaders, h) &&
		!strings.HasPrefix(h, "content-") && !strings.HasPrefix(h, "proxy-") && !strings.HasPrefix(h, "x-forwarded-")
}
