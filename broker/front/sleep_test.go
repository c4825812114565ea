package front

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestTokensEndWhileALaptopSleeps: its monotonic clock stands still then, so no token is kept by that one.
func TestTokensEndWhileALaptopSleeps(t *testing.T) {
	t.Parallel()
	ca := testcluster.NewAuthority(t).CA
	agent := newAgentToken(func(context.Context) (string, error) {
		return ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, "/agent/acme/bot/main"), []string{"broker"}, time.Hour)
	})
	if _, err := agent.get(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, until := range []time.Time{agent.renew, agent.end} {
		if left := time.Until(until); strings.Contains(until.String(), "m=") || left < time.Minute || left > time.Hour {
			t.Errorf("it is kept until %s", until)
		}
	}
}

// TestTokensServeUntilTheirEnd: SPIRE's agent restarts, and programs go on.
func TestTokensServeUntilTheirEnd(t *testing.T) {
	t.Parallel()
	ca, down := testcluster.NewAuthority(t).CA, error(nil)
	agent := newAgentToken(func(context.Context) (string, error) {
		if down != nil {
			return "", down
		}
		return ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, "/agent/acme/bot/main"), []string{"broker"}, time.Hour)
	})
	token, err := agent.get(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	down, agent.renew = errors.New("nobody answers"), time.Time{}
	if again, err := agent.get(t.Context()); err != nil || again != token {
		t.Errorf("without a next token: %v", err)
	}
	agent.renew, agent.end = time.Time{}, time.Time{}
	if _, err := agent.get(t.Context()); !errors.Is(err, down) {
		t.Errorf("after its end: %v", err)
	}
}
