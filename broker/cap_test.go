package broker

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestCapCoversCachedAccessTokens(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, p := newStage(t), new(rotating)
	s.services.answers(t, p.ServeHTTP)
	s.putGrant(t, credential.Grant{RefreshToken: "refresh-1"})
	limit := client.LimitOptions{Scope: s.Granted("put")[0].GetScope(), Requests: new(uint64(3)), Per: "month"}
	if _, err := s.Client("/hexr/provisioner/acme/ann").SetLimit(t.Context(), "exchanged", limit); err != nil {
		t.Fatal(err)
	}
	other, month := s.otherBroker(t), time.Now().UTC().Month()
	var got []int
	for _, base := range []string{s.base, other, s.base, other, s.base} {
		got = append(got, send(t, exchangedRequest(t, base, "/")).status)
	}
	if time.Now().UTC().Month() != month {
		t.Skip("the window ended meanwhile")
	}
	if want := []int{http.StatusOK, http.StatusOK, http.StatusOK, http.StatusForbidden, http.StatusForbidden}; !slices.Equal(got, want) || p.refreshes.Load() != 1 {
		t.Errorf("got %v after %d refreshes, want %v after 1", got, p.refreshes.Load(), want)
	}
}

func TestWebSocketCountsOnce(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	checks := &countedChecks{Client: s.Client(brokerPath)}
	b := New(Config{Vault: checks, ID: "spiffe://hexr.cloud" + brokerPath, Upstream: s.upstream, CheckEvery: 20 * time.Millisecond})
	s.socket = serveUntilEnd(t, "unix", s.socket+"2", b.Serve)
	s.base = s.startFront(t, agentPath, front.Config{Key: "KEY"}) + "/KEY"
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			echoLines(w)
		}
	})
	limit := client.LimitOptions{Scope: ownScope, Requests: new(uint64(2)), Per: "month"}
	if _, err := s.Client("/hexr/provisioner/acme/ann").SetLimit(t.Context(), "api-keys/openai", limit); err != nil {
		t.Fatal(err)
	}
	month := time.Now().UTC().Month()
	socket := openWebSocket(t, s)
	for _, want := range []int{http.StatusOK, http.StatusForbidden} {
		before := checks.begun.Load()
		testcluster.Until(t, "a whole check", func() bool { return checks.begun.Load() > before+1 })
		_, _ = socket.WriteString("ping\n")
		_ = socket.Flush()
		if _, err := socket.ReadString('\n'); err != nil {
			t.Fatalf("the cap closed the WebSocket: %v", err)
		}
		r := request(t, "GET", s.base+"/api.openai.com/v1/x", "")
		r.Header.Set("Authorization", wire.Placeholder("api-keys/openai"))
		if got := send(t, r).status; got != want && time.Now().UTC().Month() == month {
			t.Errorf("a request beside the WebSocket got %d, want %d", got, want)
		}
	}
}
