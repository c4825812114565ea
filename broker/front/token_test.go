package front

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/testcluster"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
)

func TestWaitingRequestsShareAFailedFetch(t *testing.T) {
	ca, noQuorum := testcluster.NewAuthority(t).CA, wire.Unavailable("NO_TOKEN", "no leader")
	for name, c := range map[string]struct{ firstWaits, othersTake time.Duration }{
		"all wait":           {time.Hour, 4 * time.Second},
		"the first hangs up": {time.Second, 5 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			outage, begin := noQuorum, time.Now()
			token := newAgentToken(func(ctx context.Context) (string, error) {
				if !sleep.For(ctx, 4*time.Second) {
					return "", ctx.Err()
				}
				return mintToken(t, ca), outage
			})
			first, cancel := context.WithTimeout(t.Context(), c.firstWaits)
			defer cancel()
			var requests sync.WaitGroup
			requests.Go(func() { _, _ = token.get(first) })
			synctest.Wait()
			for range 7 {
				requests.Go(func() {
					if _, err := token.get(t.Context()); !errors.Is(err, noQuorum) || time.Since(begin) != c.othersTake {
						t.Errorf("%s: %v after %s", name, err, time.Since(begin))
					}
				})
			}
			requests.Wait()
			outage = nil
			if _, err := token.get(t.Context()); err != nil {
				t.Errorf("%s, after the outage: %v", name, err)
			}
		})
	}
}

func mintToken(t *testing.T, ca *dev.CA) string {
	t.Helper()
	token, err := ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, "/agent/acme/bot/main"), []string{"broker"}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return token
}
