package front

import (
	"context"
	"errors"
	"net/http"
	"net/http/httputil"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// rawPath returns a request's path as it was sent.
func rawPath(r *http.Request) string {
	path, _, _ := strings.Cut(r.RequestURI, "?")
	return path
}

// hostIn returns the first segment of /HOST/PATH.
func hostIn(path string) string {
	host, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return host
}

// forward sends a request to the broker with the path /HOST/PATH, and with its query unchanged.
func (f *Front) forward(w http.ResponseWriter, r *http.Request, path string, via entrance) {
	host := hostIn(path)
	to, err := wire.BrokerURL(path, r.URL.RawQuery)
	if err == nil {
		err = urlRules(f.cfg.URLRules).check(r, host, via)
	}
	if err != nil {
		f.failures.refuse(r.Context(), w, host, err)
		return
	}
	r = r.WithContext(r.Context()) // the server keeps its own view of the body
	if err := dropRepeatedKey(r, strings.TrimSuffix(host, ":443")); err != nil {
		f.failures.refuse(r.Context(), w, host, err)
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL, p.Out.Host = to, to.Host
			p.Out.Header.Del(wire.AgentHeader)
			wire.AnnouncePathSecret(p.Out)
		},
		ModifyResponse: func(resp *http.Response) error {
			if resp.Header.Get(wire.ErrorHeader) != "" { // the proxy has removed what wire.WriteError said about the connection
				resp.Header.Set("Connection", "close")
				f.failures.noteRefusal(r, host, resp)
			}
			relay.EndWithStatus(r, resp)
			return nil
		},
		Transport: relay.StreamTransport{RoundTripper: f.reporting(checkedTransport{f}, host)},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			if !errors.As(err, new(*client.Error)) {
				err = errNoBroker
			}
			f.failures.refuse(r.Context(), w, host, err)
		},
	}
	relay.Proxy(w, r.WithContext(ctx), &proxy)
}

// checkedTransport checks a request as it leaves, after all rewriting, so that the broker reads what was checked.
type checkedTransport struct{ front *Front }

func (t checkedTransport) RoundTrip(out *http.Request) (*http.Response, error) {
	via, err := t.front.route(out)
	if err != nil {
		return nil, err
	}
	resp, err := via.send(out)
	if err == nil && len(via.scopes) > 1 && resp.Header.Get(wire.ErrorHeader) == errOneKeyBroker.Reason {
		_ = resp.Body.Close()
		return nil, errOneKeyBroker
	}
	return resp, err
}

// errOneKeyBroker replaces the refusal of a broker of 0.10.0, which advises making a key readable. No later broker has this reason.
var errOneKeyBroker = &client.Error{Code: codes.InvalidArgument, Reason: "TWO_SECRETS",
	Message: "the request has two hidden keys, but the broker runs an earlier release of hexrd, which adds only one. " +
		"Upgrade the broker. On a dev machine, run `hexrd dev stop`, and start the program again"}

// send passes a request to the broker. The sender renews its token there until the request's context ends.
func (via route) send(out *http.Request) (*http.Response, error) {
	f := via.sender
	ctx, endHold := withHold(out.Context())
	defer endHold()
	out = out.WithContext(ctx)
	token, err := f.token.get(out.Context())
	if err != nil {
		return nil, err
	}
	f.running.Add(1)
	context.AfterFunc(out.Context(), func() { f.running.Add(-1) })
	return f.sendWithRetry(out, wire.Envelope{Token: token, Front: f.id, Scopes: via.scopes})
}
