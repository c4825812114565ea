package broker

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestTokensEndWhileALaptopSleeps: its monotonic clock stands still then, so no token is kept by that one.
func TestTokensEndWhileALaptopSleeps(t *testing.T) {
	t.Parallel()
	ca := testcluster.NewAuthority(t).CA
	agent := &agentToken{fetch: func(context.Context) (string, error) {
		return ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{"broker"}, time.Hour)
	}}
	if _, err := agent.get(t.Context()); err != nil {
		t.Fatal(err)
	}
	answer := io.NopCloser(strings.NewReader(`{"access_token": "a", "expires_in": 600}`))
	access, err := readAccessToken(&http.Response{StatusCode: http.StatusOK, Body: answer}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, until := range []time.Time{agent.renew, agent.end, access.renew, access.end} {
		if left := time.Until(until); strings.Contains(until.String(), "m=") || left < time.Minute || left > time.Hour {
			t.Errorf("it is kept until %s", until)
		}
	}
}

// TestTokensServeUntilTheirEnd: SPIRE's agent restarts, or a service exchanges no tokens for some minutes, and programs go on.
func TestTokensServeUntilTheirEnd(t *testing.T) {
	t.Parallel()
	ca, down := testcluster.NewAuthority(t).CA, error(nil)
	agent := &agentToken{fetch: func(context.Context) (string, error) {
		if down != nil {
			return "", down
		}
		return ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{"broker"}, time.Hour)
	}}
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

	b, role := New(Config{}), &hexrv1.CloudRole{Provider: "openai"}
	text, err := json.Marshal(hexrv1.ToJSON(role))
	if err != nil {
		t.Fatal(err)
	}
	b.services = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, down }}
	ctx, used := t.Context(), client.Used{Role: role, Value: client.NewValue([]byte(token))}
	id := spiffeid.RequireFromPath(testcluster.Domain, agentPath)
	for end, good := range map[time.Time]bool{time.Now().Add(time.Hour): true, time.Now().Add(-time.Hour): false} {
		b.access.Add(accessKey{id, id, "path", string(text)}, accessToken{value: client.NewValue([]byte("access")), end: end})
		if got, err := b.accessToken(ctx, id, "path", used); (err == nil && got.Text() == "access") != good {
			t.Errorf("an access token until %s: %v", end, err)
		}
	}
}
