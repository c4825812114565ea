package spare

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	roundTrip  = 40 * time.Millisecond
	handshakes = 2 * roundTrip
)

// network has echo services in simulated time. Each connection serves one request.
type network struct {
	*Pool
	patience       time.Duration // how long a service waits for a request
	farewell       string        // what it sends then
	workers        chan struct{} // if set, each connection occupies a place in it
	open, requests atomic.Int64
}

func simulate(t *testing.T, n *network, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		n.Pool = New(n.connect)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { n.Run(ctx); close(ended) }()
		synctest.Wait()
		test(t)
		stop()
		<-ended
		if synctest.Wait(); n.open.Load() != 0 {
			t.Errorf("%d connections outlive the pool", n.open.Load())
		}
	})
}

func (n *network) connect(ctx context.Context, _ string) (net.Conn, error) {
	if n.workers != nil {
		select {
		case n.workers <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	time.Sleep(handshakes)
	ours, theirs := net.Pipe()
	n.open.Add(1)
	go func() {
		defer n.open.Add(-1)
		defer theirs.Close()
		if n.workers != nil {
			defer func() { <-n.workers }()
		}
		_ = theirs.SetReadDeadline(time.Now().Add(n.patience))
		request := make([]byte, 1)
		if _, err := theirs.Read(request); err == nil {
			n.requests.Add(1)
			time.Sleep(roundTrip)
			_, _ = theirs.Write(request)
		} else if n.farewell != "" {
			_, _ = io.WriteString(theirs, n.farewell)
		}
	}()
	return ours, nil
}

func (n *network) call(t *testing.T, addr string) time.Duration {
	t.Helper()
	began := time.Now()
	conn, err := n.Dial(t.Context(), "tcp", addr)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, "x")
	if got, err := io.ReadAll(conn); string(got) != "x" || err != nil {
		t.Errorf("response %q, %v", got, err)
	}
	return time.Since(began)
}

func TestACallerWaitsForNoHandshake(t *testing.T) {
	n := &network{patience: 5 * time.Second}
	simulate(t, n, func(t *testing.T) {
		n.call(t, "a")
		for _, pause := range []time.Duration{1, 0, 0, 0, 0, 0, 5, 11, 19} {
			time.Sleep(pause * time.Second)
			if took := n.call(t, "a"); took != roundTrip {
				t.Errorf("after %d s, a call took %s", pause, took)
			}
		}
		time.Sleep(inUse + maxAge)
		if n.open.Load() != 0 {
			t.Errorf("%d connections to an unused service", n.open.Load())
		}
	})
}

func TestAStaleSpareFailsAndRepeatsNothing(t *testing.T) {
	for _, farewell := range []string{"", "HTTP/1.1 408 Request Timeout\r\n\r\n"} {
		n := &network{patience: time.Second, farewell: farewell}
		simulate(t, n, func(t *testing.T) {
			const calls = 100
			for i := range time.Duration(calls) {
				n.call(t, "a")
				time.Sleep(i * 37 * time.Millisecond)
			}
			if n.requests.Load() != calls {
				t.Errorf("the service got %d requests", n.requests.Load())
			}
		})
	}
}

func TestSparesYieldToRequestsAtASingleThreadedServer(t *testing.T) {
	n := &network{patience: time.Minute}
	simulate(t, n, func(t *testing.T) {
		n.workers = make(chan struct{}, 1)
		var lost time.Duration
		for range 100 {
			lost += n.call(t, "a") - handshakes - roundTrip
		}
		if lost > 2*time.Second {
			t.Errorf("requests waited for %s behind idle spares", lost)
		}
	})
}

func TestSparesAreBounded(t *testing.T) {
	n := &network{patience: time.Minute}
	simulate(t, n, func(t *testing.T) {
		for i := range 500 {
			go n.call(t, fmt.Sprint(i))
		}
		time.Sleep(time.Second)
		if n.open.Load() != total {
			t.Errorf("%d spares", n.open.Load())
		}
	})
}
