package h2pool

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"
)

// A request beyond the limit must not wait: the streams before it may run for hours.
func TestStreamLimit(t *testing.T) {
	t.Parallel()
	const limit, unshared = 2, 3
	const requests = limit*perKey + unshared
	finish, closed := make(chan struct{}), make(chan struct{}, requests)
	s := start(t, func(w http.ResponseWriter, _ *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-finish
		_, _ = io.WriteString(w, "done")
	}, func(s *service) {
		s.Config.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: limit}
		s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				closed <- struct{}{}
			}
		}
	})
	s.pool.dialer.IdleConnTimeout = 0 // the pool itself must close them
	var readers sync.WaitGroup
	for range requests {
		body, err := s.open(s.request(t, "/", "{}"))
		if err != nil {
			t.Fatal(err)
		}
		readers.Go(func() {
			if text, err := io.ReadAll(body); string(text) != "done" || err != nil {
				t.Errorf("%q, %v", text, err)
			}
		})
	}
	s.pool.Close()
	close(finish)
	readers.Wait()
	if len(s.arrivals()) != requests || s.connections() != perKey+unshared {
		t.Fatalf("%d requests on %d connections", len(s.arrivals()), s.connections())
	}
	for range s.connections() {
		<-closed
	}
}

func TestSlowReaderDelaysNoOther(t *testing.T) {
	t.Parallel()
	const size = 4 * streamWindow
	slowSent := make(chan struct{})
	s := start(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write(make([]byte, size))
		if r.URL.Path == "/slow" {
			close(slowSent)
		}
	}, nil)
	slow, err := s.open(s.request(t, "/slow", ""))
	if err != nil {
		t.Fatal(err)
	}
	s.mustCall(t, "/fast")
	s.mustCall(t, "/fast")
	select {
	case <-slowSent:
		t.Error("the whole response was buffered for the slow reader")
	default:
	}
	if n, err := io.Copy(io.Discard, slow); n != size || err != nil || s.connections() != 1 {
		t.Errorf("%d bytes, %v, %d connections", n, err, s.connections())
	}
}

// startDying starts a service whose connections fall silent after the start of one response. It calls lost for later requests.
func startDying(t *testing.T, lost func()) *service {
	t.Helper()
	return startScripted(t, func(_ int, s stream) {
		if s.id == 1 {
			s.respond(false)
		} else {
			lost()
		}
	})
}

func TestNoConnectionIsUsedAfterASleep(t *testing.T) {
	t.Parallel()
	s := startDying(t, func() { t.Error("a request was sent on the dead connection") })
	for range 2 {
		if _, err := s.open(s.request(t, "/", "{}")); err != nil {
			t.Fatal(err)
		}
		s.pool.wallClock = func() time.Time { return time.Now().Add(10 * time.Second) }
	}
}

func TestRetryAfterATimeoutAvoidsTheDeadConnection(t *testing.T) {
	t.Parallel()
	impatient, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	s := startDying(t, giveUp)
	for _, ctx := range []context.Context{t.Context(), impatient, t.Context()} {
		if _, err := s.open(s.request(t, "/", "{}").WithContext(ctx)); (err != nil) != (ctx == impatient) {
			t.Fatal(err)
		}
	}
	if len(s.arrivals()) != 3 || s.connections() != 2 {
		t.Errorf("the service got %v", s.arrivals())
	}
}

func TestPingsEndTheRequestsOfADeadConnection(t *testing.T) {
	t.Parallel()
	s := startDying(t, nil)
	s.pool.dialer.HTTP2.SendPingTimeout /= 1000
	s.pool.dialer.HTTP2.PingTimeout /= 1000
	if err := s.call(s.request(t, "/", "{}")); err == nil || len(s.arrivals()) > 1 {
		t.Errorf("%v after %v", err, s.arrivals())
	}
}
