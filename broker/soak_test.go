package broker

import (
	"bytes"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testpace"
)

var (
	soakRequests = flag.Int("soak.requests", 480, "how many requests TestSoak sends")
	soakSeed     = flag.Uint64("soak.seed", 1, "the seed of TestSoak")
)

// When a gateway answers, relative to the request's body.
const (
	answersLate      = "late"
	answersEarly     = "early"     // it never reads the body
	answersMeanwhile = "meanwhile" // it sends the headers first, and the rest after the body
)

// gateway is a service that answers /v1/WHEN with the size of the body.
type gateway struct {
	t    *testing.T
	seen sync.Map // requests, by their query
}

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, twice := g.seen.LoadOrStore(r.URL.RawQuery, true); twice {
		g.t.Errorf("%s arrived twice", r.URL)
	}
	switch strings.TrimPrefix(r.URL.Path, "/v1/") {
	case answersEarly:
		http.Error(w, "slow down", http.StatusTooManyRequests)
		return
	case answersMeanwhile:
		conn := http.NewResponseController(w)
		_ = conn.EnableFullDuplex()
		_ = conn.Flush()
	}
	n, _ := io.Copy(io.Discard, r.Body)
	_, _ = fmt.Fprint(w, n)
}

// soakRoute is one way to a gateway.
type soakRoute struct {
	name, base string
	transport  *http.Transport
}

// routesTo serves h as api.openai.com. It returns the routes without hexrd, through a base URL and through the proxy.
func routesTo(t *testing.T, protocol string, h http.Handler) (direct, byBase, byProxy soakRoute) {
	t.Helper()
	s, serve := newStage(t), dev.ServeHTTPS
	if protocol == http1 {
		serve = dev.ServeHTTP1
	}
	service, err := serve(h, "api.openai.com")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = service.Close() })
	upstream := s.services.upstream()
	upstream.ConnectTo["api.openai.com:443"], upstream.CAs = service.Address, upstream.CAs.Clone()
	upstream.CAs.AppendCertsFromPEM(service.Certificate)
	s.socket = s.startBroker(t, upstream)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}, DenyOthers: true})
	if err != nil {
		t.Fatal(err)
	}
	front := s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels})
	proxied := proxyClient(t, tunnels, front, "KEY").Transport.(*http.Transport)
	proxied.DisableKeepAlives = false
	trusting := &tls.Config{RootCAs: upstream.CAs, ServerName: "api.openai.com"}
	return soakRoute{"direct", "https://" + service.Address, &http.Transport{TLSClientConfig: trusting, ForceAttemptHTTP2: true}},
		soakRoute{"base", front + "/KEY/api.openai.com", &http.Transport{}},
		soakRoute{"proxy", "https://api.openai.com", proxied}
}

// TestSoak: every request gets the service's answer, whatever came before it, and none arrives twice.
// `make test-soak` runs it in full.
func TestSoak(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const callers = 2 // on each route
	protocols := []string{http1, http2}
	for p, protocol := range protocols {
		direct, byBase, byProxy := routesTo(t, protocol, &gateway{t: t})
		routes := []soakRoute{direct, byBase, byProxy}
		shares := len(protocols) * len(routes) * callers
		each := (*soakRequests + shares - 1) / shares
		for r, route := range routes {
			var running sync.WaitGroup
			for c := range callers {
				running.Go(func() { route.soak(t, uint64(100*p+10*r+c), each) })
			}
			running.Wait()
		}
	}
}

// soak sends n requests in a row.
func (route soakRoute) soak(t *testing.T, caller uint64, n int) {
	transport := route.transport.Clone()
	transport.DialContext = relay.KeepingEarlyAnswers((&net.Dialer{}).DialContext) // or this client would lose some itself
	defer transport.CloseIdleConnections()
	random := rand.New(rand.NewPCG(*soakSeed, caller))
	// net/http discards up to 256 KiB of an unread body, and a front holds up to 1 MiB.
	sizes := []int{0, 2, 2, 1000, 1000, 40_000, 200_000, 200_000, 400_000, 1_500_000}
	timings := []string{answersLate, answersLate, answersEarly, answersEarly, answersMeanwhile}
	content := make([]byte, sizes[len(sizes)-1])
	for i := range n {
		size, when := sizes[random.IntN(len(sizes))], timings[random.IntN(len(timings))]
		r := request(t, "POST", fmt.Sprintf("%s/v1/%s?%d-%d", route.base, when, caller, i), "")
		if size > 0 {
			r.Body, r.GetBody, r.ContentLength = io.NopCloser(bytes.NewReader(content[:size])), nil, int64(size)
			if chunked := random.IntN(4) == 0; chunked {
				r.ContentLength = -1
			}
		}
		if random.IntN(10) == 0 {
			transport.CloseIdleConnections()
		}
		got := sendOnce(transport, r)
		answered := got.err == nil && got.body == strconv.Itoa(size)
		if when == answersEarly {
			answered = got.status == http.StatusTooManyRequests
		}
		if !answered {
			t.Errorf("seed %d, %s, %s with %d bytes: %d %s %v", *soakSeed, route.name, r.URL, size, got.status, got.body, got.err)
		}
	}
}

func sendOnce(transport http.RoundTripper, r *http.Request) reply {
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return reply{err: err}
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	return reply{resp.StatusCode, resp.Header.Get(wire.ErrorHeader), resp.Header, string(text), err}
}
