package cluster

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/net/http2"
)

// TestCallsWaitForAnUnreadAnswer: a caller that reads nothing begins no further calls.
func TestCallsWaitForAnUnreadAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		caller, node := net.Pipe()
		defer func() { _ = caller.Close() }()
		g := newFrameGuard(&Conn{})
		g.Conn, g.remaining = node, 0
		go func() { _, _ = g.Write([]byte("an answer")) }()
		synctest.Wait()
		var begun atomic.Bool
		go func() {
			_ = http2.NewFramer(caller, nil).WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndHeaders: true})
		}()
		go func() {
			_, err := http2.NewFramer(nil, g).ReadFrame()
			begun.Store(err == nil)
		}()
		if synctest.Wait(); begun.Load() {
			t.Error("a call begins while the answer waits")
		}
		go func() { _, _ = io.Copy(io.Discard, caller) }()
		if synctest.Wait(); !begun.Load() {
			t.Error("the call does not begin once the answer was read")
		}
	})
}

// TestControlFramesOfALongConnection: a client that resets its calls, or acknowledges what it reads, may do so for ever.
func TestControlFramesOfALongConnection(t *testing.T) {
	// Not parallel: it only computes, and would slow the handshakes of other tests.
	for name, round := range map[string]func(*Conn, *http2.Framer){
		"calls that are reset": func(c *Conn, f *http2.Framer) {
			_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndHeaders: true})
			_ = f.WriteWindowUpdate(1, 1<<20)
			_ = f.WriteRSTStream(1, http2.ErrCodeCancel)
			c.CallSeen()
		},
		"the events of a watch": func(c *Conn, f *http2.Framer) {
			c.written.Add(60)
			_ = f.WriteWindowUpdate(0, 51)
			_ = f.WritePing(false, [8]byte{})
		},
		"pings that keep it alive": func(c *Conn, f *http2.Framer) {
			c.written.Add(17) // the node's ping
			_ = f.WritePing(true, [8]byte{})
		},
	} {
		c := &Conn{peer: Peer{ID: "spiffe://td/agent/acme/bot/main"}}
		g, sent := newFrameGuard(c), &bufferConn{}
		g.Conn, g.remaining = sent, 0
		for i := range 10_000 {
			round(c, http2.NewFramer(&sent.buffer, nil))
			if _, err := io.Copy(io.Discard, g); err != nil {
				t.Fatalf("%s, round %d: %v", name, i, err)
			}
		}
	}
}

type bufferConn struct {
	net.Conn
	buffer bytes.Buffer
}

func (c *bufferConn) Read(p []byte) (int, error) { return c.buffer.Read(p) }
