package broker

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	agentPath  = "/agent/acme/bot/main"
	brokerPath = "/hexr/broker/acme/b1"
	ownScope   = "spiffe://hexr.cloud/agent/acme/bot/*"

	realKey     = "sk-real-1234567890"
	otherKey    = "other-0987654321"
	placeholder = "hexr~api-keys~openai"
)

// The protocols between a broker and a service.
const http1, http2 = "HTTP/1.1", "HTTP/2.0"

// overBothProtocols runs a test with services that offer HTTP/2, and with services that don't.
func overBothProtocols(t *testing.T, test func(*testing.T, *stage)) {
	t.Helper()
	for name, protocol := range map[string]string{"http1": http1, "http2": http2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStageOver(t, protocol)
			send(t, request(t, "POST", s.base+"/api.openai.com/v1/chat", "{}"))
			if seen := s.services.take(); len(seen) != 1 || seen[0].Protocol != protocol {
				t.Fatalf("the service got %v", seen)
			}
			test(t, s)
		})
	}
}

// stage is a node that keeps two keys, services that take them, a broker, and a front for an agent.
type stage struct {
	*testcluster.Cluster
	services *services
	upstream outbound.Upstream
	overTLS  bool   // brokers listen on the network
	socket   string // of the broker; over TLS, its HOST:PORT
	base     string // of URLs at the front
}

func newStage(t *testing.T) *stage {
	t.Helper()
	return newStageOver(t, http2)
}

func newStageOver(t *testing.T, protocol string) *stage {
	t.Helper()
	s := &stage{Cluster: testcluster.Start(t, 1), services: startServicesOver(t, protocol, "api.openai.com", "api.anthropic.com", "api.other.com", "translation.googleapis.com")}
	s.put(t, "api-keys/openai", realKey, &hexrv1.Binding{Service: "openai", Targets: []*hexrv1.Target{bearer("api.openai.com", "/v1")}})
	s.put(t, "api-keys/other", otherKey, &hexrv1.Binding{Targets: []*hexrv1.Target{inHeader("X-Key", "api.other.com", "")}})
	s.upstream = s.services.upstream()
	s.socket = s.startBroker(t, s.upstream)
	s.base = s.startFront(t, agentPath, front.Config{Key: "KEY"}) + "/KEY"
	return s
}

func (s *stage) put(t *testing.T, path, value string, b *hexrv1.Binding) {
	t.Helper()
	provisioner := s.In(t).Client("/hexr/provisioner/acme/ci")
	if _, err := provisioner.Put(t.Context(), path, []byte(value), client.PutOptions{Scope: ownScope, Binding: b}); err != nil {
		t.Fatal(err)
	}
}

// startBroker returns its socket.
func (s *stage) startBroker(t *testing.T, u outbound.Upstream) string {
	t.Helper()
	b := s.newBroker(t, u)
	if s.overTLS {
		return serveUntilEnd(t, "tcp", "127.0.0.1:0", s.serveTLS(b))
	}
	dir, err := os.MkdirTemp("", "hx") // short, as names of sockets have to be
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return serveUntilEnd(t, "unix", filepath.Join(dir, "s"), b.Serve)
}

func (s *stage) newBroker(t *testing.T, u outbound.Upstream) *Broker {
	return New(Config{Vault: s.In(t).Client(brokerPath), ID: "spiffe://hexr.cloud" + brokerPath, Upstream: u, CheckEvery: 20 * time.Millisecond})
}

// onNetwork returns the stage with a new broker that listens with TLS, and a front for it.
func (s stage) onNetwork(t *testing.T) *stage {
	t.Helper()
	s.overTLS = true
	s.socket = s.startBroker(t, s.upstream)
	s.base = s.startFront(t, agentPath, front.Config{Key: "KEY"}) + "/KEY"
	return &s
}

func (s *stage) serveTLS(b *Broker) func(context.Context, net.Listener) error {
	b.firstRequestTime = time.Hour // so that only a limit closes a connection
	svid := s.SVID(brokerPath, time.Hour)
	return func(ctx context.Context, l net.Listener) error {
		return b.ServeTLS(ctx, l, func() (*x509svid.SVID, error) { return svid, nil })
	}
}

func (s *stage) remote() *front.Remote {
	bundle := x509bundle.FromX509Authorities(testcluster.Domain, []*x509.Certificate{s.Root().Leaf})
	return &front.Remote{
		Address: s.socket, ID: spiffeid.RequireFromPath(testcluster.Domain, brokerPath),
		Bundle: func() (*x509bundle.Bundle, error) { return bundle, nil },
	}
}

// dialBroker connects without a front.
func (s *stage) dialBroker(ctx context.Context) (net.Conn, error) {
	if s.overTLS {
		return (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(ctx, "tcp", s.socket)
	}
	return (&net.Dialer{}).DialContext(ctx, "unix", s.socket)
}

// startFront returns the address of its URLs.
func (s *stage) startFront(t *testing.T, agent string, c front.Config) string {
	t.Helper()
	if c.Dial = s.dialBroker; s.overTLS {
		c.Remote = s.remote()
	}
	c.Token = func(_ context.Context, audience string) (string, error) { return s.token(agent, audience) }
	return "http://" + serveUntilEnd(t, "tcp", "127.0.0.1:0", front.New(c).Serve)
}

func (s *stage) token(agent, audience string) (string, error) {
	return s.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agent), []string{audience}, time.Minute)
}

func serveUntilEnd(t *testing.T, network, address string, serve func(context.Context, net.Listener) error) string {
	t.Helper()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), network, address)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := serve(ctx, l); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		cancel()
		serving.Wait()
	})
	return l.Addr().String()
}

// services answer for several host names, over TLS.
type services struct {
	address  string
	roots    *x509.CertPool
	protocol string // the highest that they offer

	mu     sync.Mutex
	answer http.HandlerFunc
	seen   []seen
}

// seen is a request as a service got it.
type seen struct {
	Host, Method, URI, Body string
	Header                  http.Header
	From                    string // the connection
	Protocol                string
}

func startServices(t *testing.T, names ...string) *services {
	t.Helper()
	return startServicesOver(t, http2, names...)
}

func startServicesOver(t *testing.T, protocol string, names ...string) *services {
	t.Helper()
	s, serve := &services{roots: x509.NewCertPool(), protocol: protocol}, dev.ServeHTTPS
	if protocol == http1 {
		serve = dev.ServeHTTP1
	}
	server, err := serve(s, names...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	s.address = server.Address
	s.roots.AppendCertsFromPEM(server.Certificate)
	return s
}

// upstream leads to the services alone, whichever host is asked for.
func (s *services) upstream() outbound.Upstream {
	u := outbound.Upstream{ConnectTo: map[string]string{}, Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, CAs: s.roots}
	for _, host := range []string{"api.openai.com:443", "api.other.com:443", "unverified.example:443", "auth.openai.com:443", "api.anthropic.com:443", "translation.googleapis.com:443"} {
		u.ConnectTo[host] = s.address
	}
	return u
}

// ServeHTTP repeats all that it gets, or what answers was told.
func (s *services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	got := seen{r.Host, r.Method, r.RequestURI, string(body), r.Header, r.RemoteAddr, r.Proto}
	s.mu.Lock()
	s.seen = append(s.seen, got)
	answer := s.answer
	s.mu.Unlock()
	if answer != nil {
		answer(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(got)
}

// answers sets what the services do until the test ends, in place of repeating.
func (s *services) answers(t *testing.T, h http.HandlerFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = h
	t.Cleanup(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.answer = nil
	})
}

// take returns what came since the last call.
func (s *services) take() []seen {
	s.mu.Lock()
	defer s.mu.Unlock()
	got := s.seen
	s.seen = nil
	return got
}

// reply is an answer, read to its end.
type reply struct {
	status int
	reason string // of the broker's own errors
	header http.Header
	body   string
	err    error // of the body
}

// request of the agent's program for the service of its OpenAI key.
func request(t *testing.T, method, url, body string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+placeholder)
	return r
}

// programs follow no redirects, and share no connections.
var program = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func send(t *testing.T, r *http.Request) reply {
	t.Helper()
	return sendBy(t, program, r)
}

func sendBy(t *testing.T, c *http.Client, r *http.Request) reply {
	t.Helper()
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	return reply{resp.StatusCode, resp.Header.Get(wire.ErrorHeader), resp.Header, string(text), err}
}

// refused wants an error of the broker's or the front's own, and that no service was called.
func (s *stage) refused(t *testing.T, what string, got reply, reason string) {
	t.Helper()
	if got.reason != reason || !strings.Contains(got.body, `"reason":"`+reason+`"`) {
		t.Errorf("%s: %d %q %s, want %s", what, got.status, got.reason, got.body, reason)
	}
	if seen := s.services.take(); len(seen) > 0 {
		t.Errorf("%s: the service got %v", what, seen)
	}
}

func bearer(host, prefix string) *hexrv1.Target {
	return &hexrv1.Target{Host: host, Prefix: prefix, Place: hexrv1.Place_BEARER}
}

func inHeader(name, host, prefix string) *hexrv1.Target {
	return &hexrv1.Target{Host: host, Prefix: prefix, Place: hexrv1.Place_HEADER, Name: name}
}

func basic(user string) *hexrv1.Target {
	return &hexrv1.Target{Host: "api.other.com", Place: hexrv1.Place_BASIC, Name: user}
}
