package broker

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/test/bufconn"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// countedChecks is a broker's client that counts its checks.
type countedChecks struct {
	*client.Client
	begun atomic.Int64
}

func (c *countedChecks) CheckUse(ctx context.Context, token string, receipts []string) (map[string]error, error) {
	c.begun.Add(1)
	return c.Client.CheckUse(ctx, token, receipts)
}

// openStream starts an endless response, and returns a function that reports whether it was cut off.
func openStream(t *testing.T, url, path string) (cut func() bool) {
	t.Helper()
	r := request(t, "GET", url, "")
	r.Header.Set("Authorization", wire.Placeholder(path))
	resp, err := program.Do(r) //nolint:bodyclose // the reader below does
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatal(resp, err)
	}
	var failed atomic.Bool
	go func() {
		defer func() { _ = resp.Body.Close() }()
		_, err := io.Copy(io.Discard, resp.Body)
		failed.Store(err != nil)
	}()
	return failed.Load
}

func TestUsesEndWithTheirSecretOrAgent(t *testing.T) {
	t.Parallel()
	s, ctx := newStage(t), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(s.Operator.AddIdentity(ctx, &hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/ns/{tenant}/sa/{agent}", Class: "agent"}))
	checks, provisioner := &countedChecks{Client: s.Client(brokerPath)}, s.Client("/hexr/provisioner/acme/ci")
	b := New(Config{Vault: checks, ID: "spiffe://hexr.cloud" + brokerPath, Upstream: s.upstream, CheckEvery: 20 * time.Millisecond})
	s.socket = serveUntilEnd(t, "unix", s.socket+"2", b.Serve)
	s.base = s.startFront(t, "/ns/acme/sa/bot", front.Config{Key: "KEY"}) + "/KEY"
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			echoLines(w)
			return
		}
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	socket, other := openWebSocket(t, s), openStream(t, s.base+"/api.other.com/", "api-keys/other")
	echo := func() error {
		before := checks.begun.Load()
		testcluster.Until(t, "a whole check", func() bool { return checks.begun.Load() > before+1 })
		_, _ = socket.WriteString("ping\n")
		_ = socket.Flush()
		_, err := socket.ReadString('\n')
		return err
	}

	must(provisioner.Rotate(ctx, "api-keys/openai", client.RotateOptions{Scope: ownScope, Value: []byte(realKey + "2"), Grace: new(time.Duration)}))
	if err := echo(); err != nil {
		t.Errorf("a rotation closed the WebSocket: %v", err)
	}
	stream := openStream(t, s.base+"/api.openai.com/v1/x", "api-keys/openai")
	must(provisioner.Delete(ctx, "api-keys/openai", ownScope))
	testcluster.Until(t, "a deletion to cut the stream", stream)
	testcluster.Until(t, "a deletion to close the WebSocket", func() bool { return echo() != nil })
	if other() {
		t.Error("a deletion cut the stream of another secret")
	}
	must(s.Operator.AddIdentity(ctx, &hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/ns/acme/sa/bot", Class: "agent", Tenant: "acme", Agent: "quarantine"}))
	testcluster.Until(t, "a remap to cut the stream", other)
}

// expiries is a cluster that refuses only expired tokens.
type expiries struct{ Vault }

func (expiries) CheckUse(_ context.Context, token string, _ []string) (map[string]error, error) {
	if svid, err := wire.ParseToken(token); err == nil && time.Now().Before(svid.Expiry) {
		return nil, nil
	}
	return nil, client.ErrUnauthenticated
}

// Two processes have the same SPIFFE ID, and only one of them can get another token.
func TestEachFrontRenewsOnlyItsOwnUses(t *testing.T) {
	ca := testcluster.NewAuthority(t).CA
	synctest.Test(t, func(t *testing.T) {
		b, between, begin := New(Config{Vault: expiries{}}), bufconn.Listen(64<<10), time.Now()
		var tasks sync.WaitGroup
		t.Cleanup(b.agents.checks.Wait)
		t.Cleanup(tasks.Wait)
		fronts := make(chan string) // of requests, which stay open
		tasks.Go(func() {
			_ = relay.Serve(t.Context(), between, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.RequestURI == "/" {
					b.ServeHTTP(w, r)
					return
				}
				fronts <- wire.TakeEnvelope(r).Front
				<-r.Context().Done()
			}))
		})
		run := func(front string, life time.Duration) context.Context {
			ctx, use := b.agents.enter(t.Context(), mint(t, ca, life), front, "")
			t.Cleanup(use.leave)
			return ctx
		}
		// start runs a front that gets tokens of a minute until the deadline. They replace one of an hour.
		start := func(until time.Duration) context.Context {
			f := front.New(front.Config{
				Broker: "broker", Dial: between.DialContext,
				Token: func(context.Context, string) (string, error) {
					if time.Since(begin) > until {
						return "", errors.New("no identity")
					}
					return mint(t, ca, time.Minute).Text, nil
				},
			})
			tasks.Go(func() { _ = f.Serve(t.Context(), bufconn.Listen(1)) })
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/api.openai.com/", nil)
			r.Host = "localhost"
			r.Header.Set("Authorization", placeholder)
			tasks.Go(func() { f.ServeHTTP(httptest.NewRecorder(), r) })
			return run(<-fronts, time.Hour)
		}
		revoked, twin := start(time.Second), start(time.Hour)
		<-revoked.Done()
		if late := time.Since(begin) - time.Minute; late < 0 || late > 6*time.Second {
			t.Errorf("the use ended %s after its token", late)
		}
		time.Sleep(time.Minute) // of the bubble's clock: the twin's first token expires too
		if twin.Err() != nil {
			t.Errorf("the use of a front that renews: %v", context.Cause(twin))
		}
	})
}

func TestUsesOutlastAnElection(t *testing.T) {
	ca := testcluster.NewAuthority(t).CA
	synctest.Test(t, func(t *testing.T) {
		b, begin := New(Config{Vault: &counter{refusal: &client.Error{Code: codes.Unavailable, Reason: "NO_LEADER"}}}), time.Now()
		ctx, use := b.agents.enter(t.Context(), mint(t, ca, time.Hour), "front", "")
		defer use.leave()
		if <-ctx.Done(); time.Since(begin) < 30*time.Second || time.Since(begin) > 35*time.Second {
			t.Errorf("without a quorum, a use ended after %s", time.Since(begin))
		}
	})
}
