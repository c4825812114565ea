package broker

import (
	"context"
	"errors"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"github.com/hexrdev/hexrd/client"
)

// rawPath returns a request's path as it was sent.
func rawPath(r *http.Request) string {
	path, _, _ := strings.Cut(r.RequestURI, "?")
	return path
}

// brokerURL returns the URL under which the broker gets a request for /HOST/PATH.
func brokerURL(path, query string) (*url.URL, error) {
	to, err := url.ParseRequestURI(path)
	if err != nil || !strings.HasPrefix(path, "/") {
		return nil, badURL("the URL is not valid: use the base URL in this program's environment")
	}
	// net/url encodes a path again if it has a character such as |. That is harmless, unless it also turns a %2F into a slash.
	if to.EscapedPath() != path && strings.Contains(path, "%") {
		return nil, errRawPath
	}
	to.Scheme, to.Host, to.RawQuery = "http", "broker", query
	return to, nil
}

// hostIn returns the first segment of /HOST/PATH.
func hostIn(path string) string {
	host, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return host
}

// forward sends a request to the broker with the path /HOST/PATH, and with its query unchanged.
func (f *Front) forward(w http.ResponseWriter, r *http.Request, path string, via entrance) {
	host := hostIn(path)
	to, err := brokerURL(path, r.URL.RawQuery)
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
			p.Out.Header.Del(agentHeader)
			announcePathSecret(p.Out)
		},
		ModifyResponse: func(resp *http.Response) error {
			if resp.Header.Get(errorHeader) != "" { // the proxy has removed what writeError said about the connection
				resp.Header.Set("Connection", "close")
				f.failures.noteRefusal(r, host, resp)
			}
			endWithStatus(r, resp)
			return nil
		},
		Transport: streamTransport{f.reporting(checkedTransport{f}, host)},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			if !errors.As(err, new(*client.Error)) {
				err = errNoBroker
			}
			f.failures.refuse(r.Context(), w, host, err)
		},
	}
	relay(w, r.WithContext(ctx), &proxy)
}

// checkedTransport checks a request as it leaves, after all rewriting, so that the broker reads what was checked.
type checkedTransport struct{ front *Front }

func (t checkedTransport) RoundTrip(out *http.Request) (*http.Response, error) {
	via, err := t.front.route(out)
	if err != nil {
		return nil, err
	}
	return via.send(out)
}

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
	return f.sendWithRetry(out, envelope{token: token, front: f.id, scope: via.scope})
}
