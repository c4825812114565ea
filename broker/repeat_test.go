package broker

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// Go's client repeats a GET if a kept connection closes before the response's first byte. So no hop may close one like that.
func TestBrokenResponsesAreNotRequestedAgain(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	overBothProtocols(t, func(t *testing.T, s *stage) {
		s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/v1/whole":
				return
			case "/v1/headers":
				w.Header().Set("Content-Length", "10")
				_ = http.NewResponseController(w).Flush()
			}
			panic(http.ErrAbortHandler)
		})
		kept := &http.Client{Transport: &http.Transport{}}
		defer kept.CloseIdleConnections()
		for path, status := range map[string]int{"nothing": http.StatusBadGateway, "headers": http.StatusOK} {
			sendBy(t, kept, request(t, "GET", s.base+"/api.openai.com/v1/whole", ""))
			got := sendBy(t, kept, request(t, "GET", s.base+"/api.openai.com/v1/"+path, ""))
			if seen := s.services.take(); len(seen) != 2 || got.status != status || (got.err != nil) != (status == http.StatusOK) {
				t.Errorf("%s: %d, %v after %v", path, got.status, got.err, seen)
			}
		}
	})
}

func TestFrontRepeatsNothingThatABrokerDropped(t *testing.T) {
	t.Parallel()
	var dropped atomic.Int32
	broker := serveUntilEnd(t, "tcp", "127.0.0.1:0", func(ctx context.Context, l net.Listener) error {
		return relay.Serve(ctx, l, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api.openai.com/drop" {
				dropped.Add(1)
				panic(http.ErrAbortHandler)
			}
		}))
	})
	ca := testcluster.NewAuthority(t).CA
	front := serveUntilEnd(t, "tcp", "127.0.0.1:0", front.New(front.Config{
		Broker: "spiffe://hexr.cloud" + brokerPath,
		Dial:   func(ctx context.Context) (net.Conn, error) { return (&net.Dialer{}).DialContext(ctx, "tcp", broker) },
		Token: func(_ context.Context, audience string) (string, error) {
			return ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{audience}, time.Hour)
		},
	}).Serve)
	send(t, request(t, "GET", "http://"+front+"/api.openai.com/whole", ""))
	if got := send(t, request(t, "GET", "http://"+front+"/api.openai.com/drop", "")); got.reason != "NO_BROKER" || dropped.Load() != 1 {
		t.Errorf("%s after %d attempts", got.body, dropped.Load())
	}
	got := send(t, request(t, "POST", "http://"+front+"/api.openai.com/drop", "pay 100"))
	if got.status != http.StatusBadGateway || got.header.Get("Retry-After") != "" || !strings.Contains(got.body, "may have processed") {
		t.Errorf("a POST that may have been sent: %v", got)
	}
}
