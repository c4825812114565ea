package front

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestFrontHoldsARequestForFifteenSeconds(t *testing.T) {
	ca := testcluster.NewAuthority(t).CA
	for name, c := range map[string]struct {
		absence, patience, takes time.Duration
		status                   int
	}{
		"a restart":            {14 * time.Second, time.Hour, 14 * time.Second, http.StatusOK},
		"no broker":            {time.Hour, time.Hour, 15 * time.Second, http.StatusServiceUnavailable},
		"the program hangs up": {time.Hour, time.Second, time.Second, http.StatusServiceUnavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			between, begin := bufconn.Listen(64<<10), time.Now()
			var broker sync.WaitGroup
			t.Cleanup(broker.Wait)
			broker.Go(func() {
				_ = relay.Serve(t.Context(), between, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					wire.WriteJSON(w, http.StatusOK, wire.Hello{ID: "spiffe://hexr.cloud/hexr/broker/acme/b1"})
				}))
			})
			f := New(Config{
				Token: func(context.Context, string) (string, error) { return mintToken(t, ca), nil },
				Dial: func(ctx context.Context) (net.Conn, error) {
					if time.Since(begin) < c.absence {
						return nil, syscall.ENOENT
					}
					return between.DialContext(ctx)
				},
			})
			ctx, cancel := context.WithTimeout(t.Context(), c.patience)
			defer cancel()
			w := httptest.NewRecorder()
			f.forward(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), "/api.openai.com/v1/models", viaProxy)
			if w.Code != c.status || time.Since(begin) != c.takes {
				t.Errorf("%s: status %d after %s", name, w.Code, time.Since(begin))
			}
		})
	}
}
