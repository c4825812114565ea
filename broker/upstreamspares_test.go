package broker

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hexrdev/hexrd/broker/internal/spare"
)

func TestSparesCloseWhenAServiceAnswers503(t *testing.T) {
	for status, closes := range map[string]bool{"200 OK": false, "503 Service Unavailable": true} {
		synctest.Test(t, func(t *testing.T) {
			var open atomic.Int32
			pool := spare.New(func(context.Context, string) (net.Conn, error) {
				ours, theirs := net.Pipe()
				open.Add(1)
				go func() {
					defer open.Add(-1)
					_, _ = theirs.Read(make([]byte, maxHeader))
					_, _ = io.WriteString(theirs, "HTTP/1.1 "+status+"\r\nContent-Length: 0\r\n\r\n")
				}()
				return ours, nil
			})
			go pool.Run(t.Context())
			synctest.Wait()
			transport := yieldingTransport{&http.Transport{DialTLSContext: pool.Dial, DisableKeepAlives: true}, pool}
			sendBy(t, &http.Client{Transport: transport}, request(t, "GET", "https://gateway.example/", ""))
			if synctest.Wait(); (open.Load() == 0) != closes {
				t.Errorf("%d spares after %s", open.Load(), status)
			}
		})
	}
}
