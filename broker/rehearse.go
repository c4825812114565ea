package broker

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httputil"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/tap"
)

var errFromPage = &client.Error{Code: codes.PermissionDenied, Reason: "WRONG_KEY",
	Message: "its Origin or Sec-Fetch-Site header says that it comes from another site's page"}

// Rehearse applies the rules of fronts and brokers to a request for /HOST[:PORT]/PATH with placeholders, as if the cluster had
// answered with used, which is by the secret's path. It sends nothing, and reads no body. Its error is the refusal, which quotes
// nothing of the request.
func Rehearse(r *http.Request, path string, used map[string]client.Used) (_ tap.Call, err error) {
	if wire.FromOtherOrigin(r, "https://"+r.Host) {
		return tap.Call{}, errFromPage
	}
	r = r.Clone(r.Context())
	if r.URL, err = wire.BrokerURL(path, r.URL.RawQuery); err != nil {
		return tap.Call{}, err
	}
	r.RequestURI, r.Body = r.URL.RequestURI(), nil
	wire.AnnouncePathSecret(r)
	to, paths, part, err := parseRequest(r)
	if err != nil {
		return tap.Call{}, err
	}
	var all uses
	for _, secret := range paths {
		if used[secret].Target == nil {
			return tap.Call{}, errors.New("it has another placeholder, whose place is unknown")
		}
		all = append(all, &use{Used: used[secret], path: secret})
	}
	c, err := newCall(r, to, all)
	if err != nil {
		return tap.Call{}, err
	}
	sent, err := c.outbound(r)
	mask := func(text []byte) []byte {
		out := bytes.Clone(text)
		c.mask.hide(out, text)
		return out
	}
	return tap.Call{Path: to.path, Sent: sent, ServesRange: part != nil, Filter: c.filter, Mask: mask}, err
}

// outbound returns the request that the service would get. It needs a real proxy, since that removes some headers itself.
func (c *call) outbound(r *http.Request) (*http.Request, error) {
	var service unsentRequest
	ignore := func(http.ResponseWriter, *http.Request, error) {}
	(&httputil.ReverseProxy{Rewrite: c.rewrite, Transport: &service, ErrorHandler: ignore}).ServeHTTP(nil, r)
	if service.got == nil {
		return nil, errors.New("it is not valid HTTP")
	}
	return service.got, nil
}

// unsentRequest is a transport that keeps its request, and fails.
type unsentRequest struct{ got *http.Request }

func (u *unsentRequest) RoundTrip(r *http.Request) (*http.Response, error) {
	u.got = r
	return nil, errors.ErrUnsupported
}
