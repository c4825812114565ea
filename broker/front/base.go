package front

import (
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// BaseURL is the URL /KEY/HOST at a front, which opens only one service. Clients write their URLs to logs and spans, so those
// should not contain Config.Key.
type BaseURL struct {
	Key  string
	Host string // HOST[:PORT]
	// Secrets are the paths of the service's keys. If several services share a gateway's host, each refuses the others' keys.
	Secrets []string
}

var errOtherService = &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_SERVICE",
	Message: "this base URL is for another service: use the base URL that `hexrd run` set for this key, or the service's own URL with `hexrd run --proxy`"}

// checkKey decides whether the key in a request's URL opens the rest of its path, /HOST/PATH.
func (f *Front) checkKey(r *http.Request, key, path string) error {
	if f.isKey(key) {
		return nil
	}
	bases := f.cfg.BaseURLs
	i := slices.IndexFunc(bases, func(b BaseURL) bool { return subtle.ConstantTimeCompare([]byte(key), []byte(b.Key)) == 1 })
	if i < 0 {
		return errStranger
	}
	host := hostIn(path)
	if !bases[i].isAt(host) {
		return errOtherService
	}
	for _, named := range append(wire.SecretsInFields(r), wire.SecretsInField(path)...) {
		secret, _, _ := strings.Cut(named, "//") // without a role's tag
		owns := func(b BaseURL) bool { return b.isAt(host) && slices.Contains(b.Secrets, secret) }
		if !owns(bases[i]) && slices.ContainsFunc(bases, owns) {
			return errOtherService
		}
	}
	return f.cfg.Tunnels.checkBridgeLead(r)
}

func (b BaseURL) isAt(host string) bool {
	return strings.EqualFold(strings.TrimSuffix(b.Host, ":443"), strings.TrimSuffix(host, ":443"))
}

// useDefault removes a leading /PLACEHOLDER from the path of a request to the front. The request uses that secret unless it names
// another. Such a base URL serves libraries that prefer some other variable to the one with the placeholder.
func useDefault(r *http.Request, path string) string {
	first, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if !strings.HasPrefix(first, hexrv1.PlaceholderMark) {
		return path
	}
	if len(wire.SecretsInFields(r)) == 0 {
		r.Header.Set("Authorization", first)
	}
	return "/" + rest
}
