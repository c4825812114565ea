package relay

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestEarlyResponse uses a slow client that sends its whole body, as far as it has one, and a connection without buffers.
func TestEarlyResponse(t *testing.T) {
	const large = 4 << 20
	for name, c := range map[string]struct{ length, sent, read int }{
		"a complete body keeps the connection": {large, large, large},
		"a small rest":                         {200_000, 200_000, 1},
		"a large rest":                         {large, large, 1},
		"a client that stops sending":          {200_000, 4, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				caller, server := net.Pipe()
				defer func() { _ = caller.Close() }()
				var running sync.WaitGroup
				t.Cleanup(running.Wait) // the server's shutdown needs the clock, which stops when the test returns
				running.Go(func() {
					_ = Serve(t.Context(), &OneConn{Conn: server, Closed: make(chan struct{})}, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						_, _ = io.CopyN(io.Discard, r.Body, int64(c.read))
						http.Error(w, "slow down", http.StatusTooManyRequests)
					}))
				})
				sent := make(chan error, 1)
				go func() {
					_, err := fmt.Fprintf(caller, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n", c.length)
					for i := 0; i < 4 && err == nil; i++ {
						time.Sleep(lingerPause / 2)
						_, err = caller.Write(make([]byte, c.sent/4))
					}
					sent <- err
				}()
				resp, err := http.ReadResponse(bufio.NewReader(caller), nil)
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = resp.Body.Close() }()
				if text, err := io.ReadAll(resp.Body); err != nil || string(text) != "slow down\n" {
					t.Errorf("the response is %q: %v", text, err)
				}
				if early := c.read < c.length; resp.Close != early {
					t.Errorf("the response closes the connection: %t, want %t", resp.Close, early)
				}
				if err := <-sent; err != nil {
					t.Errorf("the client could not send its body: %v", err)
				}
			})
		})
	}
}
