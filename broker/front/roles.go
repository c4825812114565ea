package front

import (
	"context"
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

var errUnknownRole = &client.Error{Code: codes.PermissionDenied, Reason: "NO_ROLE",
	Message: "the placeholder belongs to no role of this program: a role's placeholder is valid only for the run that created it"}

// SetRole adds or replaces an entry of Config.Roles, also while the front serves. The empty tag stands for placeholders that
// have none. The caller must run upkeep, which renews the role's token for long requests until its context ends.
func (f *Front) SetRole(tag string, c Config) (upkeep func(context.Context)) {
	role := New(c)
	role.bodies = f.bodies
	f.roles.Store(tag, role)
	return func(ctx context.Context) {
		defer role.broker.CloseIdleConnections()
		role.renewToken(ctx)
	}
}

// route is how a request goes to the broker.
type route struct {
	sender *Front      // whose token it gets
	scopes wire.Scopes // with an entry for each of its secrets
}

// route chooses the role in the request's placeholders as the sender, or else f. It fails if the sender may not use every secret.
func (f *Front) route(r *http.Request) (route, error) {
	via := route{sender: f, scopes: wire.Scopes{}}
	named := wire.SecretsOf(r)
	if len(named) == 0 {
		return via, nil // the broker explains what is missing
	}
	paths, tag, tagged, err := wire.SplitRole(named)
	if err != nil {
		return route{}, err
	}
	if slices.ContainsFunc(named, func(secret string) bool { return !wasGiven(r, secret) }) {
		return route{}, errNotGiven
	}
	if role, known := f.roles.Load(tag); known {
		via.sender = role.(*Front)
	} else if tagged {
		return route{}, errUnknownRole
	}
	for _, path := range paths {
		via.scopes[path] = ""
		if scope := via.sender.cfg.Scope; scope != nil {
			via.scopes[path] = scope(path)
		}
		if allow := via.sender.cfg.Allow; allow != nil {
			if err := allow(path); err != nil {
				return route{}, err
			}
		}
	}
	return via, nil
}
