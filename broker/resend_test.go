package broker

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/internal/replay"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// TestRefusedTokenIsReplaced: the program gets its answer, or a retriable error if its body was streamed.
func TestRefusedTokenIsReplaced(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := newStage(t)
	large := strings.Repeat("x", replay.MaxBody)
	for name, c := range map[string]struct {
		body io.Reader
		want int
	}{
		"no body":  {nil, http.StatusOK},
		"buffered": {strings.NewReader(large), http.StatusOK},
		"streamed": {io.MultiReader(strings.NewReader("x")), http.StatusServiceUnavailable},
	} {
		wrong := "-other"
		front := serveUntilEnd(t, "tcp", "127.0.0.1:0", front.New(front.Config{
			Dial: func(ctx context.Context) (net.Conn, error) { return unixsocket.Dial(ctx, s.socket) },
			Token: func(_ context.Context, audience string) (string, error) {
				audience, wrong = audience+wrong, ""
				return s.token(agentPath, audience)
			},
		}).Serve)
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+front+"/api.openai.com/v1/responses", c.body)
		r.Header.Set("Authorization", "Bearer "+placeholder)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if _ = resp.Body.Close(); resp.StatusCode != c.want {
			t.Errorf("%s: status %d, want %d", name, resp.StatusCode, c.want)
		}
	}
	s.services.mu.Lock()
	defer s.services.mu.Unlock()
	if seen := s.services.seen; len(seen) != 2 || seen[0].Body+seen[1].Body != large {
		t.Errorf("the service saw %d requests, want 2 with whole bodies", len(seen))
	}
}

// Only a body that the broker holds may use HTTP/2, so the protocol shows the state of its budget.
func TestBodiesShareABudgetUntilTheirAnswersBegin(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, large := newStage(t), strings.Repeat("x", replay.MaxBody)
	arrived, begin := make(chan struct{}), make(chan struct{})
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/stream" {
			arrived <- struct{}{}
			<-begin
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	})
	expect := func(what, body, protocol string) {
		s.services.take()
		got := send(t, request(t, "POST", s.base+"/api.openai.com/v1/chat", body))
		if seen := s.services.take(); got.status != http.StatusOK || len(seen) != 1 || seen[0].Body != body || seen[0].Protocol != protocol {
			t.Errorf("%s did not arrive whole over %s: status %d", what, protocol, got.status)
		}
	}
	var begun sync.WaitGroup
	for range replay.MaxHeld / replay.MaxBody {
		r := request(t, "POST", s.base+"/api.openai.com/v1/stream", large)
		begun.Go(func() {
			if _, err := program.Do(r); err != nil { //nolint:bodyclose // it runs until the test's context ends
				t.Error(err)
			}
		})
		<-arrived
	}
	expect("a body beyond the budget", large, http1)
	expect("a small body", "{}", http2)
	close(begin)
	begun.Wait()
	expect("a body beside running answers", large, http2)
}
