package relay

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/hexrdev/hexrd/internal/quiet"
)

// TestServerErrorsGoToTheProcessLog checks that net/http does not write to standard error, which may be blocked.
func TestServerErrorsGoToTheProcessLog(t *testing.T) {
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	ctx, stop := context.WithCancel(quiet.WithLog(t.Context(), logger))
	defer stop()
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		_ = Serve(ctx, l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusNoContent)
			w.WriteHeader(http.StatusNoContent) // net/http logs this
		}))
	})
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodGet, "http://"+l.Addr().String(), nil))
	if err == nil {
		err = resp.Body.Close()
	}
	stop()
	serving.Wait()
	if err != nil || !strings.Contains(log.String(), "http connection error") {
		t.Errorf("%v; the log has %q", err, log.String())
	}
}
