//go:build compat

package compat

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// TestStripeModeWithReleasedPrograms imports a key into a released cluster. One without leads still hides it.
func TestStripeModeWithReleasedPrograms(t *testing.T) {
	t.Parallel()
	const key = "sk_live_Zq8Lm2Xv7Rt4Kp9Wn3Yb6Hd1"
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, r.Header.Get("Authorization") == "Bearer "+key)
	}), "mcp.stripe.com")
	check(t, err)
	t.Cleanup(func() { _ = service.Close() })
	c, nodes := startReleased(t, 1)
	broker := c.startBroker(released(t), []string{
		"--connect-to", "mcp.stripe.com:443=" + service.Address, "--upstream-ca", writeFile(t, string(service.Certificate)), "--private", "127.0.0.0/8",
	})
	c.run(current(t), provisioner("acme"), "import", writeFile(t, "STRIPE_API_KEY="+key), "--hide", "--proxy=only", "--agent", "acme/bot")
	want := "hexr~STRIPE_API_KEY\ntrue"
	if releasedLevel(t) >= 2 {
		want = "sk_live_" + want
	}
	env := []string{client.AddrEnv + "=" + c.addrs[0], client.SocketEnv + "=" + nodes[0].ca.Socket(agent("acme", "bot/main"), time.Hour), "HEXR_BROKER=" + broker}
	for _, front := range []string{released(t), current(t)} {
		got := run(t, env, front, "run", "--proxy", "--", "sh", "-c", "echo $STRIPE_API_KEY; curl -sS -u $STRIPE_API_KEY: https://mcp.stripe.com")
		if !strings.Contains(got, want) {
			t.Errorf("%s printed %q, want %q", front, got, want)
		}
	}
}
