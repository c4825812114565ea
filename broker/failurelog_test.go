package broker

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// loggedLines keeps a logger's lines, without their times and levels.
type loggedLines struct {
	mu    sync.Mutex
	lines []string
}

func (l *loggedLines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *loggedLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, line, _ := strings.Cut(strings.TrimSpace(string(p)), "msg=")
	l.lines = append(l.lines, line)
	return len(p), nil
}

// expect waits for the next lines.
func (l *loggedLines) expect(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	testcluster.Until(t, want[0], func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		got, l.lines = append(got, l.lines...), nil
		return len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		t.Errorf("logged %q, want %q", got, want)
	}
}

func TestBrokerLogsReasonCodes(t *testing.T) {
	t.Parallel()
	s, log := newStage(t), &loggedLines{}
	b := New(Config{Vault: s.Client(brokerPath), ID: "spiffe://hexr.cloud" + brokerPath, Upstream: s.upstream, CheckEvery: 20 * time.Millisecond, Logger: log.logger()})
	s.socket = serveUntilEnd(t, "unix", s.socket+"2", b.Serve)
	base := s.startFront(t, agentPath, front.Config{}) + "/api.openai.com"
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/error":
			w.Header().Set(wire.ErrorHeader, "private")
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		case "/v1/half":
			_ = http.NewResponseController(w).Flush()
		case "/v1/endless":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
		panic(http.ErrAbortHandler)
	})
	t.Run("neither a service's error nor a hang-up counts", func(t *testing.T) {
		send(t, request(t, "GET", base+"/v1/error", ""))
		openStream(t, base+"/v1/endless", "api-keys/openai")
	})
	for path, line := range map[string]string{
		"/private":    `"requests refused" reason=UNBOUND count=1`,
		"/v1/nothing": `"requests refused" reason=UPSTREAM count=1`,
		"/v1/half":    `"streams cut" reason=UPSTREAM count=1`,
	} {
		send(t, request(t, "GET", base+path, ""))
		log.expect(t, line)
	}
	openStream(t, base+"/v1/endless", "api-keys/openai")
	if _, err := s.Client("/hexr/provisioner/acme/ci").Delete(t.Context(), "api-keys/openai", ownScope); err != nil {
		t.Fatal(err)
	}
	log.expect(t, `"streams cut" reason=SECRET_GONE count=1`)
}

func TestBrokerLogsOnceAMinuteAndAtItsStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &loggedLines{}
		b := New(Config{Logger: log.logger()})
		ctx, stop := context.WithCancel(t.Context())
		go func() { _ = b.Serve(ctx, bufconn.Listen(1)) }()
		time.Sleep(time.Second / 2)
		for range 150 {
			b.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("TRACE", "/api.openai.com/", nil))
			time.Sleep(time.Second)
		}
		stop()
		const line = `"requests refused" reason=METHOD count=`
		log.expect(t, line+"1", line+"59", line+"60", line+"30")
	})
}

func TestSidecarLogsItsFrontsRefusals(t *testing.T) {
	t.Parallel()
	log := &loggedLines{}
	sidecar := serveUntilEnd(t, "tcp", "127.0.0.1:0", func(ctx context.Context, l net.Listener) error {
		return New(Config{ID: "broker", Logger: log.logger()}).ServeFront(ctx, l, front.Config{Token: func(context.Context, string) (string, error) { return "", errors.New("private") }})
	})
	send(t, request(t, "GET", "http://"+sidecar+"/api.openai.com/v1", ""))
	log.expect(t, `"requests refused" reason=NO_TOKEN count=1`)
}
