package broker

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// stalledVault answers no use.
type stalledVault struct{ Vault }

func (stalledVault) Use(ctx context.Context, _ *hexrv1.UseRequest) (client.Used, error) {
	<-ctx.Done()
	return client.Used{}, &client.Error{Reason: "DENIED"}
}

func TestBusyAgentsLeaveRoomForAQuietOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Broker{cfg: Config{Vault: stalledVault{}}}
		ctx, cancel := context.WithCancel(t.Context())
		isRefused := func(token string) bool {
			ended := make(chan error, 1)
			go func() {
				_, _, err := b.decide(httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), &hexrv1.UseRequest{AgentToken: token})
				ended <- err
			}()
			synctest.Wait()
			return len(ended) > 0 && errors.Is(<-ended, client.ErrThrottled)
		}
		for i := range maxWaiting {
			if isRefused(fmt.Sprint("busy", i%32)) {
				t.Fatalf("use %d was refused", i)
			}
		}
		if !isRefused("busy0") {
			t.Error("a busy agent got more than its share")
		}
		for i := range maxWaiting / 33 {
			if isRefused("quiet") {
				t.Fatalf("the quiet agent's use %d was refused", i)
			}
		}
		cancel()
		<-time.After(refusalPause)
		if synctest.Wait(); b.waiting.all != 0 || len(b.waiting.byToken) != 0 {
			t.Errorf("%d uses still count", b.waiting.all)
		}
	})
}
