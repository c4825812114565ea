package broker

import (
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

var errUnknownRole = &client.Error{Code: codes.PermissionDenied, Reason: "NO_ROLE",
	Message: "the placeholder belongs to no role of this program: a role's placeholder is valid only for the run that created it"}

// sender returns the front whose token a request gets: that of the role in its placeholder, or else f. It fails if that front
// may not use the secret.
func (f *Front) sender(r *http.Request) (*Front, error) {
	named := secretsOf(r)
	if len(named) == 0 {
		return f, nil // the broker explains what is missing
	}
	if len(named) > 1 {
		return nil, errTwoSecrets
	}
	sender := f
	path, tag, tagged := strings.Cut(named[0], "//")
	if tagged {
		if sender = f.roles[tag]; sender == nil {
			return nil, errUnknownRole
		}
	}
	if sender.cfg.Allow == nil {
		return sender, nil
	}
	return sender, sender.cfg.Allow(path)
}
