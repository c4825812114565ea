package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"golang.org/x/sync/errgroup"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestTrafficOverTLS(t *testing.T) {
	t.Parallel()
	overBothProtocols(t, func(t *testing.T, s *stage) { passTraffic(t, s.onNetwork(t)) })
}

// The stream's own token has a few seconds. A second front cannot get another, which shows when such tokens stop working.
func TestStreamOverTLSOutlivesItsToken(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := newStage(t).onNetwork(t)
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	stream := func(renews bool) (cut func() bool) {
		var minted atomic.Bool
		f := front.New(front.Config{Remote: s.remote(), Token: func(_ context.Context, audience string) (string, error) {
			if !minted.Swap(true) {
				return s.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{audience}, 6*time.Second)
			}
			if !renews {
				return "", errors.New("no identity")
			}
			return s.token(agentPath, audience)
		}})
		return openStream(t, "http://"+serveUntilEnd(t, "tcp", "127.0.0.1:0", f.Serve)+"/api.openai.com/v1/x", "api-keys/openai")
	}
	renewed, abandoned := stream(true), stream(false)
	testcluster.Until(t, "the end of the stream without a new token", abandoned)
	testcluster.Until(t, "the end of a later one", stream(false))
	if renewed() {
		t.Error("the stream ended with its first token")
	}
}

// A front repeats its token every second, and must not need a handshake for each time.
func TestRenewalKeepsItsConnection(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	b := New(Config{Vault: expiries{}})
	s.overTLS = true
	s.socket = serveUntilEnd(t, "tcp", "127.0.0.1:0", s.serveTLS(b))
	token := mint(t, s.CA, time.Hour)
	_, use := b.agents.enter(t.Context(), token, "front", "")
	defer use.leave()
	for text, closes := range map[string]bool{token.Text: false, "forged": true} {
		transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return s.dialBroker(ctx) }}
		defer transport.CloseIdleConnections()
		r := request(t, "POST", "http://broker/", "")
		wire.Envelope{Token: text, Front: "front"}.AddTo(r)
		resp, err := transport.RoundTrip(r)
		if err != nil || resp.Close != closes {
			t.Fatalf("with %.6s: %v, %v", text, resp, err)
		}
		_ = resp.Body.Close()
	}
}

// The bodies are streamed, so no front could send one again.
func TestRestartOverTLSLosesAndRepeatsNoRequest(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := newStage(t)
	s.overTLS, s.socket = true, testcluster.FreeAddress(t)
	start := func() (restart func()) {
		b := s.newBroker(t, s.upstream)
		ctx, stop := context.WithCancel(t.Context())
		listening, stopped := make(chan net.Listener, 1), make(chan struct{})
		serveUntilEnd(t, "tcp", s.socket, func(_ context.Context, l net.Listener) error {
			defer close(stopped)
			listening <- l
			return s.serveTLS(b)(ctx, l)
		})
		return func() {
			b.draining.Store(true)
			_ = (<-listening).Close() // as after the minute, since this broker is never idle
			waiting, cancel := context.WithTimeout(ctx, withdrawnTime)
			defer cancel()
			b.Drain(waiting, func() {})
			stop()
			<-stopped
		}
	}
	drain := start()
	s.base = s.startFront(t, agentPath, front.Config{})
	payThroughRestarts(t, s, func() {
		drain()
		drain = start()
	})
}

// countedUses is a broker's client that counts the uses with a forged token.
type countedUses struct {
	*client.Client
	forged atomic.Int64
}

func (c *countedUses) Use(ctx context.Context, req *hexrv1.UseRequest) (client.Used, error) {
	if req.GetAgentToken() == "forged" {
		c.forged.Add(1)
	}
	return c.Client.Use(ctx, req)
}

// stranger connects from another address than the fronts, with TLS or without.
func (s *stage) stranger(ctx context.Context, withTLS bool) (net.Conn, error) {
	d := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	if withTLS {
		return (&tls.Dialer{NetDialer: d, Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(ctx, "tcp", s.socket)
	}
	return d.DialContext(ctx, "tcp", s.socket)
}

// attackFlood: strangers open more connections than the broker keeps. It closes their oldest, and no other address's.
func attackFlood(t *testing.T, s *stage) {
	if !s.overTLS || runtime.GOOS != "linux" {
		t.Skip("needs a broker on the network, and a second loopback address")
	}
	s = s.onNetwork(t)
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if _ = http.NewResponseController(w).Flush(); r.URL.Path == "/v1/stream" {
			<-r.Context().Done()
		}
	})
	cut := openStream(t, s.base+"/api.openai.com/v1/stream", "api-keys/openai")
	hold := func(conn net.Conn, err error) net.Conn {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	wantClosed := func(what string, conn net.Conn) (said string) {
		t.Helper()
		_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
		text, err := io.ReadAll(conn)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the broker keeps %s", what)
		}
		return string(text)
	}
	early, first := hold(s.dialBroker(t.Context())), hold(s.stranger(t.Context(), true))
	for i := range maxUnproven + 552 {
		hold(s.stranger(t.Context(), i%10 == 0))
		if i%500 == 0 {
			base := s.startFront(t, agentPath, front.Config{})
			if got := send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")); got.status != http.StatusOK {
				t.Errorf("a new front beside %d strangers: %d %s", i, got.status, got.body)
			}
		}
	}
	wantClosed("the strangers' oldest connection", first)
	_, _ = io.WriteString(early, "GET / HTTP/1.1\r\nHost: broker\r\n\r\n")
	if said := wantClosed("a connection after a request without a token", early); !strings.HasPrefix(said, "HTTP/1.1 200") {
		t.Errorf("an older connection from another address got %q", said)
	}

	first = hold(s.dialBroker(t.Context()))
	for range maxUnproven { // from the agent's own address, as behind a load balancer
		hold((&net.Dialer{}).DialContext(t.Context(), "tcp", s.socket))
	}
	wantClosed("the busiest address's oldest connection", first)
	if got := send(t, request(t, "GET", s.base+"/api.openai.com/v1/models", "")); got.status != http.StatusOK || cut() {
		t.Errorf("beside a flood from its own address: %d %s; its stream was cut: %t", got.status, got.body, cut())
	}
}

// Each stranger sends two requests, and hangs up without waiting for the refusal.
func TestForgedTokensStayWithinTheHandshakeRate(t *testing.T) {
	testpace.Costly(t)
	if runtime.GOOS != "linux" {
		t.Skip("needs a second loopback address")
	}
	s := newStage(t)
	vault := &countedUses{Client: s.Client(brokerPath)}
	s.overTLS = true
	s.socket = serveUntilEnd(t, "tcp", "127.0.0.1:0", s.serveTLS(New(Config{Vault: vault, Upstream: s.upstream})))
	ctx, stop := context.WithCancel(t.Context())
	var strangers sync.WaitGroup
	defer strangers.Wait()
	defer stop()
	forged := fmt.Sprintf("GET /api.openai.com/v1 HTTP/1.1\r\nHost: broker\r\nAuthorization: %s\r\n%s: forged\r\n\r\n", placeholder, wire.AgentHeader)
	begin := time.Now()
	for range 32 {
		strangers.Go(func() {
			for ctx.Err() == nil {
				if conn, err := s.stranger(ctx, true); err == nil {
					_, _ = io.WriteString(conn, forged+forged)
					_ = conn.Close()
				}
			}
		})
	}
	testcluster.Until(t, "strangers beyond their burst", func() bool {
		base := s.startFront(t, agentPath, front.Config{})
		if got := send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")); got.status != http.StatusOK {
			t.Fatalf("the agent: %d %s", got.status, got.body)
		}
		return vault.forged.Load() > 6*handshakeRate
	})
	if calls := vault.forged.Load(); float64(calls) > handshakeRate*(2+time.Since(begin).Seconds()) {
		t.Errorf("one address caused %d calls in %s", calls, time.Since(begin))
	}
}

// crowdAsAgent: an agent gets maxConnections, and again some once it closes them. Another agent at its address is not affected.
func crowdAsAgent(t *testing.T, s *stage) {
	s = s.onNetwork(t)
	token, err := s.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{"spiffe://hexr.cloud" + brokerPath}, 30*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	var crowd []*http.Transport
	leave := func() {
		for _, transport := range crowd {
			transport.CloseIdleConnections()
		}
	}
	defer leave()
	var callers errgroup.Group
	callers.SetLimit(32)
	for range maxConnections {
		transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return s.dialBroker(ctx) }}
		r := request(t, "GET", "http://broker/api.openai.com/v1/models", "")
		r.Header.Set(wire.AgentHeader, token)
		crowd = append(crowd, transport)
		callers.Go(func() error {
			if got := sendOnce(transport, r); got.status != http.StatusOK {
				return fmt.Errorf("%d %s %w", got.status, got.body, got.err)
			}
			return nil
		})
	}
	if err := callers.Wait(); err != nil {
		t.Fatal(err)
	}
	s.services.take()
	ask := func(base string) reply { return send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")) }
	got := ask(s.base)
	if s.refused(t, "a request beyond them", got, "TOO_MANY_IN_FLIGHT"); !strings.Contains(got.body, "SPIFFE ID") {
		t.Error(got.body)
	}
	s.served(t, "another role", ask(s.startFront(t, "/agent/acme/bot/writer", front.Config{})))
	leave()
	testcluster.Until(t, "room for a request", func() bool { return ask(s.base).status == http.StatusOK })
}
