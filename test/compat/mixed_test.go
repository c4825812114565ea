//go:build compat

package compat

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	apiKey       = "sk-right-0123456789"
	accessToken  = "an-access-token-0123456789"
	clientSecret = "a-client-secret"
	// A stream outlasts its agent's first token and the broker's next check, so the front has to renew that token.
	tokenLife, streamLength = 30 * time.Second, 40 * time.Second
)

// TestMixedPrograms runs every combination of released and current node, broker, `hexrd run` and Python SDK.
func TestMixedPrograms(t *testing.T) {
	t.Parallel()
	programs, trees := []string{released(t), current(t)}, []string{releasedTree(t), currentTree(t)}
	upstream := startService(t)
	var agents sync.WaitGroup
	defer agents.Wait()
	for _, upgraded := range []bool{false, true} {
		c, nodes := startCluster(t, released(t), 1)
		if upgraded {
			nodes[0].restart(current(t))
			c.finishUpgrade()
		}
		for b, broker := range programs {
			socket := c.startBroker(broker, upstream)
			for f, front := range programs {
				for s, tree := range trees {
					name := fmt.Sprintf("bot-%d%d%d", b, f, s)
					requests := c.provision(name)
					env := []string{
						client.AddrEnv + "=" + c.addrs[0], client.SocketEnv + "=" + nodes[0].ca.Socket(agent("acme", name+"/main"), tokenLife),
						"HEXR_BROKER=" + socket, "PYTHONPATH=" + filepath.Join(tree, "sdk/python/src"),
					}
					args := append([]string{"run", "--env", "PLAIN=plain", "--", variable(t, "HEXRD_PYTHON"), "testdata/agent.py"}, requests...)
					agents.Go(func() {
						if _, err := try(t, env, front, args...); err != nil {
							t.Errorf("node upgraded: %t, broker %s, SDK of %s: %v", upgraded, broker, tree, err)
						}
					})
				}
			}
		}
		for i, program := range programs {
			c.useCommands(program, fmt.Sprint("key-", i))
		}
	}
}

// provision stores an agent's secrets, and returns the arguments of agent.py. The values come from rollbacks, and the client
// secret from a replacement.
func (c cluster) provision(name string) []string {
	ctx, ok, ci, scope := c.t.Context(), c.succeeds(), c.client(provisioner("acme")), domain+agent("acme", name+"/*")
	ok(ci.Put(ctx, "plain", []byte("right"), client.PutOptions{Scope: scope}))
	c.run(current(c.t), provisioner("acme"), "put", "OPENAI_API_KEY", "--broker", "openai", "--scope", scope, "--file", writeFile(c.t, apiKey))
	for _, path := range []string{"plain", "OPENAI_API_KEY"} {
		ok(ci.Put(ctx, path, []byte("sk-wrong-0123456789"), client.PutOptions{Scope: scope}))
		ok(ci.Rollback(ctx, path, client.RollbackOptions{Scope: scope}))
	}
	grant := []byte(`{"refresh_token":"a-refresh-token","client_secret":"an-outdated-secret"}`)
	ok(ci.Put(ctx, "grant", grant, client.PutOptions{Scope: scope, Binding: &hexrv1.Binding{
		Targets:  []*hexrv1.Target{{Host: "api.openai.com", Place: hexrv1.Place_BEARER}},
		Exchange: &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: "https://id.example/token", ClientId: "id"},
	}}))
	ok(ci.SetClientSecret(ctx, "grant", scope, client.NewValue([]byte(clientSecret))))
	return []string{"/stream", "hexr~OPENAI_API_KEY", "/me", "hexr~grant"}
}

// startService serves an API and its token endpoint, and returns the flags that lead a broker there.
func startService(t *testing.T) []string {
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch bearer := r.Header.Get("Authorization"); {
		case r.URL.Path == "/token" && r.PostFormValue("refresh_token") == "a-refresh-token" && r.PostFormValue("client_secret") == clientSecret:
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":3600,"refresh_token":"the-next-one"}`, accessToken)
		case r.URL.Path == "/v1/me" && bearer == "Bearer "+accessToken:
			_, _ = io.WriteString(w, "done")
		case r.URL.Path == "/v1/stream" && bearer == "Bearer "+apiKey:
			_ = http.NewResponseController(w).Flush()
			sleep.For(r.Context(), streamLength)
			_, _ = io.WriteString(w, "done")
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}), "api.openai.com", "id.example")
	check(t, err)
	t.Cleanup(func() { _ = service.Close() })
	return []string{
		"--connect-to", "api.openai.com:443=" + service.Address, "--connect-to", "id.example:443=" + service.Address,
		"--upstream-ca", writeFile(t, string(service.Certificate)), "--private", "127.0.0.0/8",
	}
}

func (c cluster) startBroker(program string, upstream []string) (socket string) {
	socket = filepath.Join(c.t.TempDir(), "s")
	env := []string{client.AddrEnv + "=" + c.addrs[0], client.SocketEnv + "=" + c.socket(brokerOf("acme"))}
	startProcess(c.t, env, program, slices.Concat([]string{"broker", "--listen", socket}, upstream)...).await("the broker to listen", func() bool {
		_, err := os.Stat(socket)
		return err == nil
	})
	return socket
}
