package binding

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

const (
	maxExchange = 4 << 10
	maxEndpoint = 256
)

var (
	// endpoint captures a host and a port. net/url would not do: what it accepts changes between Go versions, and all nodes must agree.
	endpoint       = lazyregexp.New(`^https://([a-z0-9.-]+)(?::([1-9][0-9]{0,4}))?(?:/(?:[\w.~!$&'()*+,;=:@/?-]|%[[:xdigit:]]{2})*)?$`)
	githubEndpoint = lazyregexp.New(`^[^?]+/app/installations/[0-9]+/access_tokens$`)

	// reservedParams are set by the broker, or would put a credential where agents can read it.
	reservedParams = []string{"client_assertion", "client_id", "client_secret", "code", "grant_type", "password", "refresh_token"}
)

func checkExchange(e *fsmpb.Exchange) error {
	switch {
	case !isEndpoint(e.GetUrl()):
		return fmt.Errorf("url: use https:// and a full DNS name in lower case, up to %d bytes, such as https://id.example.com/token", maxEndpoint)
	case !graphic(e.GetClientId()):
		return errors.New("client_id: give the client's or the app's ID, in ASCII without spaces")
	case proto.Size(e) > maxExchange:
		return fmt.Errorf("params: the exchange exceeds %d bytes; use fewer", maxExchange)
	}
	params := e.GetParams()
	names := slices.Sorted(maps.Keys(params))
	for _, name := range names {
		switch {
		case !isWord(name) || params[name] == "" || !printable(params[name]):
			return errors.New("params: each needs a name of letters, digits, dots, dashes and underscores, and a value in printable ASCII")
		case slices.Contains(reservedParams, name):
			return fmt.Errorf("params: %s is not allowed, because the broker authenticates by itself and params are not secret", name)
		}
	}
	switch e.GetKind() {
	case fsmpb.Exchange_KIND_CLIENT_CREDENTIALS, fsmpb.Exchange_KIND_REFRESH_TOKEN:
	case fsmpb.Exchange_KIND_GITHUB_APP:
		if !githubEndpoint.MatchString(e.GetUrl()) {
			return errors.New("url: a GitHub App's must end in /app/installations/ID/access_tokens")
		}
		if !slices.Equal(names, []string{"permissions", "repositories"}) {
			return errors.New("params: a GitHub App needs exactly repositories and permissions; without them, tokens get all of the installation's rights")
		}
	default:
		return errors.New("kind: use CLIENT_CREDENTIALS, REFRESH_TOKEN or GITHUB_APP")
	}
	return nil
}

func isEndpoint(url string) bool {
	m := endpoint().FindStringSubmatch(url)
	if m == nil || len(url) > maxEndpoint {
		return false
	}
	_, err := strconv.ParseUint(m[2], 10, 16)
	return isHost(m[1]) && (m[2] == "" || err == nil)
}
