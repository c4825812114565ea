package cluster

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/net/http2"
)

// TestCallsWaitForAnUnreadAnswer: a caller that reads nothing begins no further calls.
func TestCallsWaitForAnUnreadAnswer(t *testing.T) {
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
