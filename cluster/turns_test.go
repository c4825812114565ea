package cluster

import (
	"context"
	"crypto/tls"
	"net"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/internal/handshakes"
)

func turnsOf(limits Limits) *turns { return newTurns(limits.withDefaults()) }

func never() bool { return false }

// shake waits for a turn, and finishes its handshake at once.
func shake(ctx context.Context, h *turns, source string, proto protocol, left func() bool) error {
	err := h.wait(ctx, source, proto, left)
	if err == nil {
		h.endTurn(proto)
	}
	return err
}

// TestHandshakeRate: beyond its rate an address waits for its turn, and is refused no
// earlier than when its time is over. Its raft streams, and others, don't wait.
func TestHandshakeRate(t *testing.T) {
	// Not parallel: it only computes, and would slow the handshakes of other tests.
	synctest.Test(t, func(t *testing.T) {
		h := turnsOf(Limits{HandshakeRate: 100, HandshakeRateAll: 1 << 30})
		begin := time.Now()
		wait := func(source string, proto protocol) (time.Duration, error) {
			ctx, cancel := context.WithDeadline(t.Context(), begin.Add(5*time.Second))
			defer cancel()
			err := shake(ctx, h, source, proto, never)
			return time.Since(begin), err
		}
		var answered, refused atomic.Int64
		for range 1000 {
			go func() {
				took, err := wait("10.0.0.1", protoHTTP)
				if err == nil {
					answered.Add(1)
				} else if refused.Add(1); took < 5*time.Second {
					t.Errorf("one was refused after %s: it would come again", took)
				}
			}()
			synctest.Wait()
		}
		if answered.Load() != 200 || refused.Load() != 0 {
			t.Errorf("%d are answered at once, %d refused", answered.Load(), refused.Load())
		}
		for source, proto := range map[string]protocol{"10.0.0.1": protoRaft, "10.0.0.2": protoHTTP} {
			if took, err := wait(source, proto); took != 0 || err != nil {
				t.Errorf("%s, protocol %s: after %s, %v", source, proto, took, err)
			}
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if n := answered.Load(); n < 299 || n > 301 {
			t.Errorf("%d are answered after a second", n)
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if answered.Load()+refused.Load() != 1000 || answered.Load() > 701 {
			t.Errorf("in the end %d are answered, %d refused", answered.Load(), refused.Load())
		}
	})
}

// TestHandshakeRateOfAll: a thousand addresses that come at once don't compute at once.
func TestHandshakeRateOfAll(t *testing.T) {
	// Not parallel: it only computes, and would slow the handshakes of other tests.
	synctest.Test(t, func(t *testing.T) {
		h := turnsOf(Limits{HandshakeRateAll: 500})
		var answered atomic.Int64
		for i := range 1000 {
			go func() {
				if shake(t.Context(), h, net.IPv4(10, 0, byte(i/256), byte(i)).String(), protoGRPC, never) == nil {
					answered.Add(1)
				}
			}()
		}
		synctest.Wait()
		if n := answered.Load(); n > 11 {
			t.Errorf("%d are answered at once", n)
		}
		time.Sleep(2*time.Second + 2*handshakes.LongestPause)
		synctest.Wait()
		if n := answered.Load(); n != 1000 {
			t.Errorf("%d are answered in the end", n)
		}
	})
}

// TestTurnsGoToClientsThatStillWait: clients behind one address give up after 1.5 s and dial again, as Go clients up to 0.6.0 do.
func TestTurnsGoToClientsThatStillWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := turnsOf(Limits{HandshakeRate: 100})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // 200 turns at once, and 800 in 8 s
		defer cancel()
		var clients sync.WaitGroup
		var connected atomic.Int64
		for range 1000 {
			clients.Go(func() {
				for ctx.Err() == nil {
					givesUp := time.Now().Add(1500 * time.Millisecond)
					left := func() bool { return time.Now().After(givesUp) }
					if shake(ctx, h, "10.0.0.1", protoGRPC, left) == nil {
						if left() {
							t.Error("a turn went to a client that had left")
						}
						connected.Add(1)
						return
					}
				}
			})
		}
		if clients.Wait(); connected.Load() != 1000 {
			t.Errorf("%d got through", connected.Load())
		}
	})
}

// TestBusyNodeSharesItsHandshakes: no answer gets written, as if the node had no time for them.
func TestBusyNodeSharesItsHandshakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := turnsOf(Limits{HandshakeRateAll: 1 << 30})
		var turns atomic.Int64
		arrive := func(count int, source string, proto protocol) int {
			before := turns.Load()
			for range count {
				go func() {
					if h.wait(t.Context(), source, proto, never) == nil {
						turns.Add(1)
					}
				}()
			}
			synctest.Wait()
			return int(turns.Load() - before)
		}
		all := turnsPerProcessor * runtime.GOMAXPROCS(0)
		for i := range 2 * all {
			arrive(1, strconv.Itoa(i), protoGRPC)
		}
		if turns.Load() != int64(all) {
			t.Errorf("%d handshakes are answered at once, want %d", turns.Load(), all)
		}
		if arrive(1, "crowd", protoRaft) != 1 || arrive(1, "crowd", protoNode) != 1 {
			t.Error("another node waits for callers")
		}
		turns.Store(0)
		h.endTurn(protoGRPC)
		if time.Sleep(handshakes.LongestPause); turns.Load() != 1 {
			t.Errorf("one turn ended, and %d began", turns.Load())
		}
	})
}

// TestWaitingForClientsCostsNoTurn: 95 clients a second come from one address. However long they take after their hello, and even
// if they stop reading, the node answers each at once.
func TestWaitingForClientsCostsNoTurn(t *testing.T) {
	node, agent := newTLS("node/n1", longLived), newTLS("agent/a", longLived).Client("", protoGRPC)
	agent.CurvePreferences = []tls.CurveID{tls.X25519} // the cheapest
	first := hello(t, agent)
	for _, away := range []time.Duration{150 * time.Millisecond, handshakeTimeout} {
		synctest.Test(t, func(t *testing.T) {
			h := turnsOf(Limits{})
			cfg := serverConfig(node, h)
			var running sync.WaitGroup
			var waited atomic.Int64
			for range 95 {
				client, server := net.Pipe()
				limited := &readLimit{Conn: server}
				limited.remaining.Store(maxHandshake)
				running.Go(func() { _ = tls.Server(limited, cfg).HandshakeContext(t.Context()) })
				running.Go(func() {
					began := time.Now()
					_, _ = client.Write(first)
					if _, err := client.Read(make([]byte, 1)); err != nil || time.Since(began) > 0 {
						waited.Add(1)
					}
					time.Sleep(away)
					_ = client.Close()
				})
				time.Sleep(time.Second / 95)
			}
			if running.Wait(); waited.Load() > 0 {
				t.Errorf("%v away: %d of 95 had to wait", away, waited.Load())
			}
		})
	}
}

// TestHandshakeFlood: half-open connections of one address push each other out, and
// nobody else.
func TestHandshakeFlood(t *testing.T) {
	// Not parallel: it must take less than handshakeTimeout.
	l := listen(t, newTLS("node/n1", longLived), newMembers(), Limits{Handshakes: 8})
	dial := func(from string) net.Conn {
		t.Helper()
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		conn, err := d.DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Skipf("a second address of this machine is needed: %v", err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	other := dial("127.0.0.2")
	first := dial("127.0.0.1")
	for range 20 {
		dial("127.0.0.1")
	}
	gone(t, first, "the oldest of too many half-open connections")
	if _, err := dialTLS(t, l, newTLS("agent/a", longLived), "h2"); err != nil {
		t.Fatal(err)
	}
	if err := tls.Client(other, newTLS("agent/b", longLived).Client("", "h2")).HandshakeContext(t.Context()); err != nil {
		t.Errorf("another address, which began before: %v", err)
	}
}
