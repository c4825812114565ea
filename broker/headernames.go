package broker

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
)

var (
	plainHeader = regexp.MustCompile(`^[A-Za-z0-9-]+$`)
	toDashes    = strings.NewReplacer("_", "-", ".", "-")

	// controlledHeaders are those that the broker or net/http sets, removes or relies on. A name without a dash, such as Host,
	// has no other spelling, and needs no entry.
	controlledHeaders = slices.Concat(wire.KeyHeaders, unsent, []string{
		"Content-Length", "Content-Range", "Content-Type",
		"Content-Encoding", "Transfer-Encoding", "Grpc-Encoding", "Grpc-Accept-Encoding",
		"Keep-Alive", "Http2-Settings", "Proxy-Authenticate", "Proxy-Authorization", "Proxy-Connection",
	})
	controlledPrefix = regexp.MustCompile(`^(Hexr|X-Forwarded)-`)

	// cgiVariables tell a server the path and the user. gunicorn accepts them from its reverse proxy, spelled with underscores.
	cgiVariables = []string{"Script-Name", "Path-Info", "Remote-User"}
)

// isConfusable reports whether a service could mistake a header for one that the program may not choose. Many servers read _ and .
// as a dash, and they differ in how they read other punctuation.
func isConfusable(name string, target *hexrv1.Target) bool {
	if plainHeader.MatchString(name) {
		return false
	}
	dashed := withDashes(name)
	carriesKey := target.GetPlace() == hexrv1.Place_HEADER && dashed == withDashes(target.GetName())
	controlled := slices.Contains(controlledHeaders, dashed) || controlledPrefix.MatchString(dashed)
	return carriesKey || controlled || slices.Contains(cgiVariables, dashed) || !plainHeader.MatchString(dashed)
}

func withDashes(name string) string { return http.CanonicalHeaderKey(toDashes.Replace(name)) }
