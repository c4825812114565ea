package workload

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// serviceHost is the name in httptest's certificate. The broker dials a loopback address for it.
const serviceHost = "example.com"

// sidecar is a real front and broker, before a mock service that notes the keys that it receives. It runs inside the suite,
// so that a request's URL path, /TRACE/NODE, can choose the trace id and the node of the broker's call.
type sidecar struct {
	agent, broker *Session
	front         net.Listener
	received      sync.Map // keys, by URL path
}

// openSidecar opens the front's port. Run serves and closes it.
func openSidecar(ctx context.Context, agent, broker *Session) (*sidecar, error) {
	front, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	return &sidecar{agent: agent, broker: broker, front: front}, err
}

func (s *sidecar) Run(ctx context.Context, _ int, _ *rand.Rand) {
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		s.received.Store(r.URL.Path, strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	}))
	service.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // the broker abandons spare connections
	service.StartTLS()
	defer service.Close()
	upstream := outbound.Upstream{
		ConnectTo: map[string]string{serviceHost + ":443": service.Listener.Addr().String()},
		Private:   []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, CAs: x509.NewCertPool(),
	}
	upstream.CAs.AddCert(service.Certificate())
	b := broker.New(broker.Config{Vault: s, ID: s.broker.Caller, Upstream: upstream})
	_ = b.ServeFront(ctx, s.front, front.Config{Token: s.agentToken}) // if it fails, so does the final use
}

func (s *sidecar) agentToken(ctx context.Context, audience string) (string, error) {
	svid, err := workloadapi.FetchJWTSVID(ctx, jwtsvid.Params{Audience: audience}, workloadapi.WithAddr(s.agent.identity.Socket))
	if err != nil {
		return "", err
	}
	return svid.Marshal(), nil
}

// Use implements broker.Vault.
func (s *sidecar) Use(ctx context.Context, req *hexrv1.UseRequest) (client.Used, error) {
	trace, node, _ := strings.Cut(strings.TrimPrefix(req.GetUrlPath(), "/"), "/")
	c, err := s.broker.clientFor(ctx, s.broker.cluster.Node(node))
	if err != nil {
		return client.Used{}, err
	}
	return c.Use(traced(ctx, trace), req)
}

// CheckUse implements broker.Vault.
func (s *sidecar) CheckUse(ctx context.Context, agentToken string, receipts []string) (map[string]error, error) {
	c, err := s.broker.any(ctx)
	if err != nil {
		return nil, err
	}
	return c.CheckUse(ctx, agentToken, receipts)
}

// RenewBegin implements broker.Vault.
func (s *sidecar) RenewBegin(ctx context.Context, agentToken, path, scope string, version uint64) (uint64, error) {
	c, err := s.broker.any(ctx)
	if err != nil {
		return 0, err
	}
	return c.RenewBegin(ctx, agentToken, path, scope, version)
}

// RenewCommit implements broker.Vault.
func (s *sidecar) RenewCommit(ctx context.Context, path, scope string, generation uint64, grant client.Value) (uint64, error) {
	c, err := s.broker.any(ctx)
	if err != nil {
		return 0, err
	}
	return c.RenewCommit(ctx, path, scope, generation, grant)
}

// send makes the agent's request. The use has succeeded if a key reached the service, whatever the agent is told.
func (s *sidecar) send(ctx context.Context, o *history.Op) error {
	path := "/" + o.Trace + "/" + o.Node
	err := s.post(ctx, path, wire.Placeholder(o.Path))
	if key, ok := s.received.LoadAndDelete(path); ok {
		o.Got, _ = key.(string)
		return nil
	}
	return err
}

// post uses POST because net/http may repeat a GET by itself.
func (s *sidecar) post(ctx context.Context, path, placeholder string) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit+attemptLimit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://%s/%s%s", s.front.Addr(), serviceHost, path), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+placeholder)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	_ = resp.Body.Close()
	refusal := &client.Error{Code: codes.Unknown, Reason: resp.Header.Get("Hexr-Broker")}
	switch resp.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusNotFound:
		refusal.Code = codes.NotFound
	}
	return refusal
}
