//go:build compat

package compat

import (
	"net/http"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestStoredBindings replaces keys that the released program stored, and rolls them back.
// Both presets have gained hosts since 0.2.0.
func TestStoredBindings(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	put := func(program, value, args string) {
		c.run(program, provisioner("acme"), append(strings.Fields("put --agent acme/bot "+args), "--file", writeFile(t, value))...)
	}
	bindingOf := func(path string) *hexrv1.Binding {
		info, err := c.client(agent("acme", "bot/main")).Describe(t.Context(), path, "")
		check(t, err)
		return info.GetBinding()
	}
	stored := map[string]*hexrv1.Binding{}
	for _, service := range []string{"mistral", "slack"} {
		put(released(t), apiKey, service+" --broker "+service)
		stored[service] = bindingOf(service)
	}
	if releasedLevel(t) >= 2 { // the released node records only a digest
		put(released(t), "a-mistake", "mistral")
	}
	nodes[0].restart(current(t))
	c.awaitMigration(releasedLevel(t))
	put(current(t), "a-mistake", "mistral --broker mistral")
	put(current(t), "xoxb-"+strings.Repeat("0", 40), "slack --broker slack --lead")

	for service, want := range stored {
		c.run(current(t), provisioner("acme"), "rollback", service, "--version", "1", "--agent", "acme/bot")
		target := want.GetTargets()[0]
		used := c.use(agent("acme", "bot/main"), brokerOf("acme"),
			&hexrv1.UseRequest{Path: service, Method: http.MethodPost, Host: target.GetHost(), Port: 443, UrlPath: target.GetPrefix()})
		if got := bindingOf(service); string(used.Value.Reveal()) != apiKey || !proto.Equal(got, want) {
			t.Errorf("%s is %q with %v, want the first key with %v", service, used.Value.Reveal(), got, want)
		}
	}
	c.run(lastRelease(t), auditor, "audit", "verify")
}
