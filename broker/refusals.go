package broker

import (
	"errors"
	"net/http"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// writeTokenError says why there is no access token. Git shows its user only errors in plain text.
func writeTokenError(w http.ResponseWriter, r *http.Request, err error) {
	if !wire.IsGit(r) {
		wire.WriteError(w, err)
		return
	}
	e, status := wire.SetErrorHeaders(w, err)
	http.Error(w, wire.ErrorPrefix+e.Error(), status)
}

// blameBroker rewrites a node's refusal of the broker's own certificate. The agent would take a 401 as its own fault.
func blameBroker(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Reason == "NO_IDENTITY" {
		return &client.Error{Code: codes.Unavailable, Reason: e.Reason,
			Message: "the cluster refuses the broker's own certificate, which may have expired: renew it on the broker's machine"}
	}
	return err
}

// nameSecret says which of a request's two secrets a refusal is about. The cluster's messages name no path.
func nameSecret(err error, path string, paths []string) error {
	e, ok := errors.AsType[*client.Error](err)
	if !ok || len(paths) == 1 || !countedForAgent(err) && e.Reason != "LIMIT_REACHED" {
		return err
	}
	named := *e
	named.Message = path + ": " + e.Message
	return &named
}

// nameRequest adds the refused method and URL, without its query, to an UNBOUND error. Only the program that sent them sees it.
func nameRequest(err error, method string, to destination) error {
	var e *client.Error
	if !errors.As(err, &e) || e.Reason != "UNBOUND" {
		return err
	}
	u, _ := to.url() // parseDestination has tried it
	named := *e
	named.Message = method + " " + u.String() + wire.WasRefused + e.Message
	return &named
}
