//go:build compat

package compat

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// TestTargetsThroughMixedBrokers sends a key with a lead, one in a URL's path and one in two headers through released and current
// fronts and brokers. The brokers keep running while the node is upgraded.
func TestTargetsThroughMixedBrokers(t *testing.T) {
	t.Parallel()
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, "keys: %d\n", strings.Count(fmt.Sprint(r.URL, r.Header), apiKey))
	}), "api.openai.com")
	check(t, err)
	t.Cleanup(func() { _ = service.Close() })
	upstream := []string{"--connect-to", "api.openai.com:443=" + service.Address, "--upstream-ca", writeFile(t, string(service.Certificate)), "--private", "127.0.0.0/8"}
	c, nodes := startCluster(t, released(t), 1)
	programs := []string{released(t), current(t)}
	brokers := []string{c.startBroker(released(t), upstream), c.startBroker(current(t), upstream)}
	const custom = " --broker custom --to https://api.openai.com/v1 "
	for _, args := range []string{"key --broker openai --lead", "path" + custom + "--path bot{}", "both" + custom + "--header apikey:{} --also-bearer"} {
		c.run(current(t), provisioner("acme"), append(strings.Fields("put --agent acme/bot "+args), "--file", writeFile(t, apiKey))...)
	}
	nodes[0].restart(current(t))
	c.finishUpgrade()

	const requests = `send() { curl -sS --noproxy '*' "$OPENAI_BASE_URL$@"; }
		send /x --oauth2-bearer $OPENAI_API_KEY; send /bothexr~path/x; send /x -H apikey:hexr~both`
	for b, broker := range brokers {
		env := []string{client.AddrEnv + "=" + c.addrs[0], client.SocketEnv + "=" + c.socket(agent("acme", "bot/main")), "HEXR_BROKER=" + broker}
		for _, front := range programs {
			if got, want := run(t, env, front, "run", "--", "sh", "-c", requests), "keys: 1\nkeys: 1\nkeys: 2\n"; got != want {
				t.Errorf("front %s, broker %s: got %q, want %q", front, programs[b], got, want)
			}
		}
	}
}
