package front

import (
	"net/http"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

var errNoConnect = &client.Error{Code: codes.PermissionDenied, Reason: "METHOD",
	Message: "the client sent the proxy a plain request instead of a CONNECT, as axios 1.15 does without hexrd's hook: upgrade the client, or let it load the hook"}

// refuseAbsolute answers a request for an https:// URL. Serving it would bypass the client's own TLS checks and its mocks.
func (f *Front) refuseAbsolute(w http.ResponseWriter, r *http.Request) {
	if _, hasKey := f.admit(r); !hasKey { // a stranger must not write to the user's terminal
		wire.WriteError(w, errStranger)
		return
	}
	f.failures.refuse(r.Context(), w, r.URL.Host, errNoConnect)
}
