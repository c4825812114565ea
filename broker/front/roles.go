package front

import (
	"context"
	"net/http"
	"strings"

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
	sender *Front // whose token it gets
	scope  string // that must hold its secret; empty: any
}

// route chooses the role in the request's placeholder as the sender, or else f. It fails if the sender may not use the secret.
func (f *Front) route(r *http.Request) (route, error) {
	via := route{sender: f}
	named := wire.SecretsOf(r)
	if len(named) == 0 {
		return via, nil // the broker explains what is missing
	}
	if len(named) > 1 {
		return route{}, wire.ErrTwoSecrets
	}
	if !wasGiven(r, named[0]) {
		return route{}, errNotGiven
	}
	path, tag, tagged := strings.Cut(named[0], "//")
	if role, known := f.roles.Load(tag); known {
		via.sender = role.(*Front)
	} else if tagged {
		return route{}, errUnknownRole
	}
	if scope := via.sender.cfg.Scope; scope != nil {
		via.scope = scope(path)
	}
	if allow := via.sender.cfg.Allow; allow != nil {
		return via, allow(path)
	}
	return via, nil
}
