package broker

import (
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

// BaseURL is the URL /KEY/HOST at a front, which opens only one service. Clients write their URLs to logs and spans, so those
// should not contain FrontConfig.Key.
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
	for _, named := range append(secretsInFields(r), secretsInField(path)...) {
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
