package broker

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/test/bufconn"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// FrontConfig of a Front.
type FrontConfig struct {
	// Dial connects to the broker.
	Dial func(context.Context) (net.Conn, error)
	// Broker is its SPIFFE ID; empty: it says so itself, and must have one of a broker's own form.
	Broker string
	// Token fetches a JWT-SVID of the agent for an audience.
	Token func(ctx context.Context, audience string) (string, error)
	// Key is the first segment of all URLs, and the password of the proxy. It keeps out other programs that can reach the front's
	// address. Leave it empty only if no others can.
	Key string
	// Tunnels makes the front an HTTPS proxy; nil: it is none.
	Tunnels *Tunnels
}

// Front takes an agent's requests on a loopback address and sends them to the broker, with the agent's
// token. It never sees a value.
type Front struct {
	cfg     FrontConfig
	broker  *http.Transport
	token   agentToken
	running atomic.Int64 // requests
}

// NewFront makes a front. Serve runs it.
func NewFront(c FrontConfig) *Front {
	f := &Front{cfg: c, broker: &http.Transport{
		DialContext:         func(ctx context.Context, _, _ string) (net.Conn, error) { return c.Dial(ctx) },
		MaxIdleConnsPerHost: 64, IdleConnTimeout: frontIdle, DisableCompression: true,
	}}
	f.token.fetch = f.fetchToken
	return f
}

// Serve answers the agent's programs until ctx ends, and closes l.
func (f *Front) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() { f.renewToken(ctx) })
	defer renewing.Wait()
	defer cancel()
	defer f.broker.CloseIdleConnections()
	return serve(ctx, l, f)
}

// ServeAgent serves the broker to one agent's programs on l, through a front in this process, until ctx ends. token is
// FrontConfig.Token.
func (b *Broker) ServeAgent(ctx context.Context, l net.Listener, token func(ctx context.Context, audience string) (string, error)) error {
	between := bufconn.Listen(64 << 10)
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	serving.Go(func() { _ = b.Serve(ctx, between) })
	return NewFront(FrontConfig{Dial: between.DialContext, Broker: b.cfg.ID, Token: token}).Serve(ctx, l)
}

var (
	errStranger = &client.Error{Code: codes.PermissionDenied, Reason: "WRONG_KEY",
		Message: "this address is reserved for a program started by `hexrd run`, and browsers are refused: use the base URL or HTTPS_PROXY from that program's environment"}
	errNotABroker = unavailable("NO_BROKER", "the broker's SPIFFE ID is mapped by an identity rule: pass it with `hexrd run --broker-id`")
	errNoBroker   = unavailable("NO_BROKER", "the broker is not responding: on a dev machine, restart it with `hexrd run -- true`. "+
		"Otherwise check that `hexrd broker` is running, that this user can open its socket, and that the user has fewer than 512 requests in flight")
)

func (f *Front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodConnect {
		f.tunnel(w, r)
		return
	}
	key, uri := "", r.RequestURI
	if f.cfg.Key != "" {
		key, uri, _ = strings.Cut(strings.TrimPrefix(uri, "/"), "/")
		uri = "/" + uri
	}
	if !f.isKey(key) || !toLoopback(r) || fromOtherOrigin(r, "http://"+r.Host) {
		writeError(w, errStranger)
		return
	}
	r.Header.Del("Origin") // of a WebSocket library that made it from the base URL
	f.forward(w, r, uri)
}

func (f *Front) isKey(key string) bool {
	return subtle.ConstantTimeCompare([]byte(key), []byte(f.cfg.Key)) == 1
}

// toLoopback returns false for DNS rebinding, where a web page's own name leads to the front. It also refuses
// [::ffff:127.0.0.1], because browsers send no Sec-Fetch-Site there.
func toLoopback(r *http.Request) bool {
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = r.Host
	}
	ip, _ := netip.ParseAddr(host)
	return host == "localhost" || ip.IsLoopback() && !ip.Is4In6()
}

// fromOtherOrigin reports whether a web page of another origin sent the request, for example in a browser that the agent drives.
// Links and images have no Origin, but do have Sec-Fetch-Site. Its value "none" counts too, since it stays the same when a stranger's
// site redirects the browser. WebSocket libraries send the origin that they call.
func fromOtherOrigin(r *http.Request, own string) bool {
	origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
	return origin != "" && origin != own || site != "" && site != "same-origin"
}

// forward sends a request to the broker as /HOST/PATH?QUERY.
func (f *Front) forward(w http.ResponseWriter, r *http.Request, uri string) {
	to, err := url.ParseRequestURI(uri)
	if err != nil || !strings.HasPrefix(uri, "/") {
		writeError(w, badURL("the URL is not valid: use the base URL in this program's environment"))
		return
	}
	// net/url encodes a path anew if it has a character such as |. That is harmless, unless it also turns a %2F into a slash.
	if sent, _, _ := strings.Cut(uri, "?"); to.EscapedPath() != sent && strings.Contains(sent, "%") {
		writeError(w, errRawPath)
		return
	}
	to.Scheme, to.Host = "http", "broker"
	token, err := f.token.get(r.Context())
	if err != nil {
		writeError(w, err)
		return
	}
	f.running.Add(1)
	defer f.running.Add(-1)
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL, p.Out.Host = to, to.Host
			p.Out.Header.Set(agentHeader, token)
		},
		ModifyResponse: func(resp *http.Response) error {
			if resp.Header.Get(errorHeader) != "" { // the proxy has removed what writeError said about the connection
				resp.Header.Set("Connection", "close")
			}
			return nil
		},
		Transport: f.broker, FlushInterval: -1, ErrorLog: noLog,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { writeError(w, errNoBroker) },
	}
	proxy.ServeHTTP(w, r)
}

// fetchToken asks the broker who it is, and the Workload API for a token that only this broker can use.
func (f *Front) fetchToken(ctx context.Context) (string, error) {
	broker := hello{f.cfg.Broker}
	if broker.ID == "" {
		if err := f.ask(ctx, http.MethodGet, "", &broker); err != nil {
			return "", err
		}
		// Whoever answers in the broker's place must not get a token that is good for anything else.
		if !strings.HasPrefix(hexrv1.SplitID(broker.ID).Path, "/hexr/broker/") {
			return "", errNotABroker
		}
	}
	token, err := f.cfg.Token(ctx, broker.ID)
	if err != nil {
		return "", &client.Error{Code: codes.Unauthenticated, Reason: "NO_TOKEN", Message: err.Error()}
	}
	return token, nil
}

// ask speaks with the broker itself.
func (f *Front) ask(ctx context.Context, method, token string, answer *hello) error {
	r, err := http.NewRequestWithContext(ctx, method, "http://broker/", nil)
	if err != nil {
		return err
	}
	r.Header.Set(agentHeader, token)
	resp, err := f.broker.RoundTrip(r)
	if err != nil {
		return errNoBroker
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(resp.Body, 4<<10)).Decode(answer) != nil {
		return errNoBroker
	}
	return nil
}

// renewToken gives the broker a newer token while requests run, since a request may outlive its own.
func (f *Front) renewToken(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for told := ""; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if f.running.Load() == 0 {
			continue
		}
		token, err := f.token.get(ctx)
		if err == nil && token != told && f.ask(ctx, http.MethodPost, token, &hello{}) == nil {
			told = token
		}
	}
}

// tokenPause is the time between two tries to fetch an agent's next token.
const tokenPause = 5 * time.Second

// agentToken caches the agent's token, and fetches a new one halfway through its life. If that fails, as when SPIRE's agent
// restarts, the old token is used until it expires.
type agentToken struct {
	fetch func(context.Context) (string, error)

	mu         sync.Mutex
	current    string
	renew, end time.Time // without a monotonic reading, which stands still while a laptop sleeps
}

func (t *agentToken) get(ctx context.Context) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Now().Before(t.renew) {
		return t.current, nil
	}
	token, err := t.fetch(ctx)
	if left := time.Until(t.end); err != nil && left > 0 {
		t.renew = time.Now().Round(0).Add(min(left, tokenPause))
		return t.current, nil
	}
	if err != nil {
		return "", err
	}
	svid, err := parseToken(token)
	if err != nil {
		return "", &client.Error{Code: codes.Unauthenticated, Reason: "NO_TOKEN", Message: "the SPIFFE Workload API returned no usable JWT-SVID"}
	}
	t.current, t.renew, t.end = token, svid.Expiry.Add(-max(0, time.Until(svid.Expiry))/2), svid.Expiry
	return token, nil
}
