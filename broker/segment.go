package broker

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/pathkey"
)

var (
	errNotInPath = &client.Error{Code: codes.PermissionDenied, Reason: "UNBOUND",
		Message: "the placeholder is in the URL's path, but the secret's binding puts the key elsewhere. To change that, store the key again with `hexrd put --broker custom --path` " +
			"(that needs the key: see docs/leaving.md)"}
	errOtherURL = &client.Error{Code: codes.PermissionDenied, Reason: "UNBOUND",
		Message: "the secret's value is a URL that its binding does not match: store it again with `hexrd put --broker custom --path '{}'`, and all but its last segment in --to " +
			"(that needs the key: see docs/leaving.md)"}
)

// placeInPath returns the destination of a request that the cluster has allowed, and the part of the value that the service gets.
// For a PATH target, the destination then contains that key, and must appear in no error.
func placeInPath(r *http.Request, to destination, used client.Used) (destination, client.Value, error) {
	t := used.Target
	if t.GetPlace() != hexrv1.Place_PATH {
		if r.Header.Get(wire.PathSecretHeader) != "" {
			return to, client.Value{}, errNotInPath
		}
		return to, used.Value, nil
	}
	key, ok := pathkey.Key(t, used.Value.Text())
	if !ok {
		return to, client.Value{}, errOtherURL
	}
	segments := strings.Split(strings.TrimPrefix(to.path, t.GetPrefix()+"/"), "/")
	if !slices.Equal(wire.SecretsInField(segments[0]), wire.SecretsInFields(r)) {
		return to, client.Value{}, errNotTwoHeaders
	}
	segments[0] = t.GetBefore() + url.PathEscape(key)
	to.path = t.GetPrefix() + "/" + strings.Join(segments, "/")
	return to, client.NewValue([]byte(key)), nil
}
