//go:build compat

package compat

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// TestReleasedBrokersObeyALimit spends one cap through a released and a current broker, which both predate the upgrade.
func TestReleasedBrokersObeyALimit(t *testing.T) {
	t.Parallel()
	var arrived atomic.Int32
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { arrived.Add(1) }), "api.github.com")
	check(t, err)
	t.Cleanup(func() { _ = service.Close() })
	upstream := []string{"--connect-to", "api.github.com:443=" + service.Address, "--upstream-ca", writeFile(t, string(service.Certificate)), "--private", "127.0.0.0/8"}
	c, nodes := startCluster(t, released(t), 1)
	oldBroker, newBroker := c.startBroker(released(t), upstream), c.startBroker(current(t), upstream)
	put := append(strings.Fields("put key --agent acme/bot --broker github --file"), writeFile(t, apiKey))
	limit := strings.Fields("limit key --agent acme/bot --requests 2/month --read-only")

	c.run(released(t), provisioner("acme"), put...)
	c.run(current(t), provisioner("acme"), limit...)
	nodes[0].restart(current(t))
	c.finishUpgrade()

	month := time.Now().UTC().Month()
	contains := func(got string, parts ...string) {
		t.Helper()
		if time.Now().UTC().Month() != month {
			t.Skip("the window ended meanwhile")
		}
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("want %q in: %s", part, got)
			}
		}
	}
	send := func(broker, method string) string {
		env := []string{client.AddrEnv + "=" + c.addrs[0], client.SocketEnv + "=" + nodes[0].ca.Socket(agent("acme", "bot/main"), time.Hour), "HEXR_BROKER=" + broker}
		return run(t, env, released(t), "run", "--proxy", "--others", "deny", "--", "sh", "-c",
			"curl -sS -w 'status %{http_code}' --oauth2-bearer $GITHUB_TOKEN https://api.github.com/repos/acme/shop -X "+method)
	}
	contains(send(oldBroker, "DELETE"), "status 403", "READ_ONLY")
	contains(send(oldBroker, "GET"), "status 200")
	contains(send(newBroker, "GET"), "status 200")
	c.run(released(t), provisioner("acme"), put...)
	for _, broker := range []string{oldBroker, newBroker} {
		contains(send(broker, "GET"), "status 403", "LIMIT_REACHED", "2/month", "-01T00:00:00Z")
	}
	if n := arrived.Load(); n != 2 {
		t.Errorf("%d requests reached the service", n)
	}
	contains(c.run(current(t), provisioner("acme"), "describe", "key", "--agent", "acme/bot"), "bot: 2 of 2")
	c.run(released(t), provisioner("acme"), "describe", "key", "--agent", "acme/bot")
	contains(c.run(released(t), auditor, "audit", "query", "--path", "key", "-o", "json"), `"limit 2/month read-only"`, `"quota"`, `443, read-only"`)
	c.run(released(t), auditor, "audit", "summary")
	c.run(released(t), auditor, "audit", "verify")
}
