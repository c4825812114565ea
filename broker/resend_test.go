package broker

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// TestRefusedTokenIsReplaced: the program gets its answer, or a retriable error if its body was streamed.
func TestRefusedTokenIsReplaced(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	large := strings.Repeat("x", maxResent)
	for name, c := range map[string]struct {
		body io.Reader
		want int
	}{
		"no body":  {nil, http.StatusOK},
		"buffered": {strings.NewReader(large), http.StatusOK},
		"streamed": {io.MultiReader(strings.NewReader("x")), http.StatusServiceUnavailable},
	} {
		wrong := "-other"
		front := serveUntilEnd(t, "tcp", "127.0.0.1:0", NewFront(FrontConfig{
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
