package wire

import (
	"net/http"
)

// FromOtherOrigin reports whether a web page of another origin sent the request, for example in a browser that the agent drives.
// Links and images have no Origin, but do have Sec-Fetch-Site. Its value "none" counts too, since it stays the same when a stranger's
// site redirects the browser. WebSocket libraries send the origin that they call.
func FromOtherOrigin(r *http.Request, own string) bool {
	origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
	return origin != "" && origin != own || site != "" && site != "same-origin"
}
