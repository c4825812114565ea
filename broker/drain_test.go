package broker

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// startRestartable replaces the stage's broker. drain returns after the new one has drained and stopped.
func (s *stage) startRestartable(t *testing.T) (b *Broker, drain func()) {
	t.Helper()
	b = New(Config{Vault: s.Client(brokerPath), ID: "spiffe://hexr.cloud" + brokerPath, Upstream: s.upstream, CheckEvery: 20 * time.Millisecond})
	withdraw := func() { _ = os.Remove(s.socket) }
	withdraw()
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	serveUntilEnd(t, "unix", s.socket, func(_ context.Context, l net.Listener) error {
		defer close(stopped)
		return b.Serve(ctx, l)
	})
	return b, func() {
		b.Drain(ctx, withdraw)
		stop()
		<-stopped
	}
}

func TestDrainingBrokerServesAndBlocks(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	b, drain := s.startRestartable(t)
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			echoLines(w)
			return
		}
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	earlier := openWebSocket(t, s)
	var draining sync.WaitGroup
	draining.Go(drain)
	testcluster.Until(t, "the drain to begin", b.draining.Load)
	later, cut := openWebSocket(t, s), openStream(t, s.base+"/api.openai.com/v1/x", "api-keys/openai")
	_, _ = earlier.WriteString("ping\n")
	_ = earlier.Flush()
	if _, err := earlier.ReadString('\n'); err != nil || cut() {
		t.Errorf("the WebSocket: %v; the stream was cut: %t", err, cut())
	}

	if err := s.Operator.Block(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the block to cut the stream", cut)
	if _, err := later.ReadString('\n'); err == nil {
		t.Error("a WebSocket outlives the block")
	}
	testcluster.Until(t, "the broker to be idle", func() bool { return !b.activity.busy() })
	draining.Wait()
}

// The bodies are streamed, so no front could send one again.
func TestRestartLosesAndRepeatsNoRequest(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := newStage(t)
	_, drain := s.startRestartable(t)
	payThroughRestarts(t, s, func() {
		_ = os.Remove(s.socket) // as after the minute, since this broker is never idle
		drain()
		_, drain = s.startRestartable(t)
	})
}

func payThroughRestarts(t *testing.T, s *stage, restart func()) {
	ctx, stop := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	var sent atomic.Int64
	for range 4 {
		callers.Go(func() {
			for ; ctx.Err() == nil; sent.Add(1) {
				r := request(t, "POST", s.base+"/api.openai.com/v1/chat", "")
				r.Body, r.ContentLength = io.NopCloser(strings.NewReader("pay 100")), -1
				if got := send(t, r); got.status != http.StatusOK || !strings.Contains(got.body, "pay 100") {
					t.Errorf("%d %s: %v", got.status, got.body, got.err)
				}
			}
		})
	}
	awaitRequests := func() {
		before := sent.Load()
		testcluster.Until(t, "requests", func() bool { return sent.Load() > before+10 })
	}
	for range 3 {
		awaitRequests()
		restart()
	}
	awaitRequests()
	stop()
	callers.Wait()
	if seen := len(s.services.take()); int64(seen) != sent.Load() {
		t.Errorf("the service got %d of %d requests", seen, sent.Load())
	}
}

func TestDrainWaitsAtMostAMinute(t *testing.T) {
	for state, want := range map[http.ConnState]time.Duration{
		http.StateClosed: 0, http.StateIdle: 2 * wire.LocalIdle, http.StateActive: time.Minute, http.StateHijacked: time.Minute,
	} {
		synctest.Test(t, func(t *testing.T) {
			b, begin := New(Config{}), time.Now()
			b.activity.note(&agentConn{}, state)
			var served time.Duration
			b.Drain(t.Context(), func() { served = time.Since(begin) })
			if absent := time.Since(begin) - served + relay.ShutdownTime; served != want || absent >= front.HoldTime {
				t.Errorf("with a connection that is %s, the broker serves for %s, and then keeps fronts waiting for %s", state, served, absent)
			}
		})
	}
}
