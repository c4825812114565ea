package spare

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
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
	most           int           // spares for each service
	patience       time.Duration // how long a service waits for a request
	farewell       string        // what it sends then
	workers        chan struct{} // if set, each connection occupies a place in it
	limit          int64         // if set, further connections are refused
	open, requests atomic.Int64
}

func simulate(t *testing.T, n *network, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		n.Pool = New(n.most, n.connect)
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
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if n.workers != nil {
		select {
		case n.workers <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	time.Sleep(handshakes)
	if open := n.open.Add(1); n.limit > 0 && open > n.limit {
		n.open.Add(-1)
		return nil, syscall.ECONNRESET
	}
	ours, theirs := net.Pipe()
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

// load has each caller make its calls without a pause, and returns the slowest call's time.
func (n *network) load(t *testing.T, addr string, callers, calls int) time.Duration {
	slowest := make([]time.Duration, callers)
	var running sync.WaitGroup
	for i := range callers {
		running.Go(func() {
			for range calls {
				slowest[i] = max(slowest[i], n.call(t, addr))
			}
		})
	}
	running.Wait()
	return slices.Max(slowest)
}

// settled returns the number of connections once all handshakes are done.
func (n *network) settled() int64 {
	time.Sleep(2 * handshakes)
	return n.open.Load()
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

func TestBusyServicesLeaveSparesForOthers(t *testing.T) {
	n := &network{most: 64, patience: time.Minute}
	simulate(t, n, func(t *testing.T) {
		for i, want := range []int64{64, total / 2, total/2 + few} {
			if n.load(t, fmt.Sprint(i), 200, 1); n.settled() != want {
				t.Errorf("%d services have %d spares, not %d", i+1, n.open.Load(), want)
			}
		}
	})
}

func TestSparesFollowDemand(t *testing.T) {
	n := &network{most: 64, patience: 5 * time.Second}
	simulate(t, n, func(t *testing.T) {
		n.load(t, "a", 16, 1)
		for range 5 {
			time.Sleep(3 * time.Second)
			if took := n.load(t, "a", 16, 1); took != roundTrip || n.settled() != 16 {
				t.Errorf("a burst took %s, and left %d spares", took, n.open.Load())
			}
		}
		n.load(t, "a", 16, 5)
		if took := n.load(t, "a", 16, 150); took != roundTrip {
			t.Errorf("under a steady load, a call took %s", took)
		}
		if n.load(t, "a", 1, 200); n.settled() > few+1 {
			t.Errorf("one caller keeps %d spares", n.open.Load())
		}
		n.load(t, "a", 16, 5)
		if time.Sleep(maxAge); n.settled() != 1 {
			t.Errorf("%d spares between requests", n.open.Load())
		}
	})
}

func TestSparesFreeAServersWorkers(t *testing.T) {
	for _, workers := range []int{1, 4, 16, 20} {
		n := &network{most: 64, patience: time.Minute}
		simulate(t, n, func(t *testing.T) {
			n.workers = make(chan struct{}, workers)
			if took := n.load(t, "a", min(workers, 16), 20); took > maxHandshake+2*(handshakes+roundTrip) {
				t.Errorf("with %d workers, a call took %s", workers, took)
			}
			if time.Sleep(maxHandshake); n.settled() == int64(workers) {
				t.Errorf("spares occupy all %d workers", workers)
			}
		})
	}
}

func TestALimitNeedsRoomOnlyForTheAllowedSpares(t *testing.T) {
	for most, room := range map[int]int64{0: 3, 8: 8} {
		n := &network{most: most, patience: time.Minute, limit: 16 + room}
		simulate(t, n, func(t *testing.T) {
			for range 5 {
				if n.load(t, "a", 16, 1); n.settled() != room {
					t.Errorf("%d spares, not %d", n.open.Load(), room)
				}
			}
		})
	}
}

func TestSparesPauseAfterARefusedConnection(t *testing.T) {
	n := &network{patience: time.Minute, limit: 2 * few}
	simulate(t, n, func(t *testing.T) {
		n.open.Add(few + 1) // other clients
		for range 2 {
			if n.call(t, "a"); n.settled() != few+1 {
				t.Errorf("a crowded service has %d connections", n.open.Load())
			}
		}
		n.open.Add(-few - 1)
		if n.call(t, "a"); n.settled() != 0 {
			t.Errorf("%d spares during the pause", n.open.Load())
		}
		time.Sleep(pausedFor)
		if n.call(t, "a"); n.settled() != few {
			t.Errorf("%d spares after the pause", n.open.Load())
		}
	})
}

func TestACancelledRequestIsNoShortage(t *testing.T) {
	n := &network{patience: time.Minute}
	simulate(t, n, func(t *testing.T) {
		n.call(t, "a")
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := n.Dial(ctx, "tcp", "a"); err == nil || n.settled() != few-1 {
			t.Errorf("%d spares after the error %v", n.open.Load(), err)
		}
	})
}
