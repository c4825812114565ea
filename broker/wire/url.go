package wire

import (
	"net/http"
	"net/url"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

func BadURL(message string) error {
	return &client.Error{Code: codes.InvalidArgument, Reason: "URL", Message: message}
}

var ErrRawPath = BadURL("the URL's path has characters that must be percent-encoded")

// HostAndPort bounds what goes to the cluster. ToLower makes three bytes of each that is no UTF-8, and the broker pays for those.
var HostAndPort = lazyregexp.New(`^[A-Za-z0-9._-]{1,253}(:[^/]{0,5})?$`)

// BrokerURL returns the URL under which the broker gets a request for /HOST/PATH.
func BrokerURL(path, query string) (*url.URL, error) {
	to, err := url.ParseRequestURI(path)
	if err != nil || !strings.HasPrefix(path, "/") {
		return nil, BadURL("the URL is not valid: use the base URL in this program's environment")
	}
	// net/url encodes a path again if it has a character such as |. That is harmless, unless it also turns a %2F into a slash.
	if to.EscapedPath() != path && strings.Contains(path, "%") {
		return nil, ErrRawPath
	}
	to.Scheme, to.Host, to.RawQuery = "http", "broker", query
	return to, nil
}

// PathSecretHeader repeats a placeholder that a request has only in its path. The broker never takes a secret's name from the path
// itself, so it uses only names that the front has checked against --only and roles.
const PathSecretHeader = "Hexr-Path-Secret" //nolint:gosec // a header's name

// AnnouncePathSecret sets PathSecretHeader in a request that leaves the front.
func AnnouncePathSecret(out *http.Request) {
	if len(SecretsInFields(out)) > 0 {
		return
	}
	for _, path := range SecretsIn(out.URL.Path) {
		out.Header.Add(PathSecretHeader, Placeholder(path))
	}
}
