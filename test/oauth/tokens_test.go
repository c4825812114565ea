//go:build oauth

package oauth

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	putClient = "provisioner put api/crm --broker custom --to https://api.acme.test --token-url " + issuer + "/token --agent acme/bot "
	putGrant  = "provisioner put mcp/docs --broker custom --to " + mcpURL + " --token-url " + issuer + "/token --agent acme/bot " +
		"--grant refresh_token --token-param resource=" + mcpURL + " --file refresh-token "
	callAPI = `agent api/crm 'env; curl -sv -H "Authorization: Bearer $T" https://api.acme.test/'`
	callMCP = `agent mcp/docs 'env; curl -sv -H "Authorization: Bearer $T" ` + mcpURL + `'`
)

func TestTokens(t *testing.T) {
	t.Parallel()
	p := newWorld(t).startProvider(t)
	p.write(t, "client-secret", clientSecret+"\n")
	t.Run("github app", p.testGitHubApp)
	t.Run("client credentials", p.testClientCredentials)
	t.Run("revoked grant", p.testRevokedGrant)
	t.Run("new client secret", p.testNewClientSecret)
	t.Run("shutdown", p.testShutdown)
	t.Run("100 renewals", p.testRenewals)
}

func (p *provider) testClientCredentials(t *testing.T) {
	for _, client := range []string{"basic", "post --client-auth post"} {
		before := p.issued.Load()
		p.shell(t, putClient+"--oauth-scopes read --client-id "+client+" < client-secret")
		for range 2 {
			p.shell(t, callAPI, `"scope":"read"`, `"echo":"****`)
		}
		if n := p.issued.Load() - before; n != 1 {
			t.Errorf("the provider issued %d tokens", n)
		}
	}
	p.shell(t, "! agent api/crm 'hexrd get api/crm'", "BROKERED")
	p.shell(t, "echo "+p.secret("mistyped-client-secret")+" | provisioner put api/crm --agent acme/bot; "+callAPI, "(invalid_client): check the client secret")
}

func (p *provider) testRevokedGrant(t *testing.T) {
	const put = putGrant + "--client-id post --client-auth post --client-secret-file client-secret; "
	token := p.consent(t, "post", clientSecret)
	p.write(t, "refresh-token", token)
	p.post("/token/revocation", token)
	p.shell(t, put+callMCP, "Hexr-Broker: RECONNECT", "`hexrd connect mcp/docs`")
	p.shell(t, callMCP, "RECONNECT")
	p.write(t, "refresh-token", p.consent(t, "post", clientSecret))
	p.shell(t, put+callMCP, `"sub":"ann"`, `"echo":"****`)
	p.shell(t, "! agent mcp/docs 'hexrd get mcp/docs'", "BROKERED")
}

func (p *provider) testNewClientSecret(t *testing.T) {
	const replace = "provisioner put mcp/docs --agent acme/bot --client-secret-file client-secret"
	p.write(t, "refresh-token", p.consent(t, "post", clientSecret))
	p.write(t, "old-secret", p.secret("expired-client-secret"))
	p.shell(t, putGrant+"--client-id post --client-auth post --client-secret-file old-secret")
	p.shell(t, "! "+replace+" --token-url https://other.test/token", "remove --token-url")
	p.shell(t, "! "+replace+" < refresh-token", "takes no value")
	p.shell(t, replace+"; "+callMCP, "replaced the client secret", `"sub":"ann"`)
}

// testShutdown stops a broker while it waits for the provider's response.
func (p *provider) testShutdown(t *testing.T) {
	client := p.register(t)
	p.write(t, "refresh-token", p.consent(t, client, ""))
	p.shell(t, putGrant+"--client-id="+client)
	var c crowd
	held, release := context.WithCancel(t.Context())
	defer release()
	hold := func(int64) { c.hangUp(); <-held.Done() }
	p.onRefresh.Store(&hold)
	c.call(t, p.startBroker(t, "leaving"))
	p.shell(t, "kill -TERM $(cat leaving.pid)")
	testcluster.Until(t, "the socket to close", func() bool { return p.command("hexrd broker --check --listen ./leaving.sock").Run() != nil })
	release()
	p.shell(t, callMCP, `"sub":"ann"`)
	p.shell(t, "auditor audit query --path mcp/docs --operation rotate.commit", "leaving")
}

// testRenewals disturbs renewals at the worst moment: the provider has rotated the token, and the broker has not stored it.
func (p *provider) testRenewals(t *testing.T) {
	client := p.register(t)
	p.write(t, "refresh-token", p.consent(t, client, ""))
	p.shell(t, putGrant+"--client-id="+client)
	p.life.Store(1)
	p.refreshed.Store(0)
	var c crowd
	disturb := func(count int64) {
		if count%2 == 0 {
			c.hangUp()
		}
		if count == 50 {
			if out, err := p.command("hexrd dev kill leader").CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		}
	}
	p.onRefresh.Store(&disturb)
	var agents sync.WaitGroup
	var urls []string
	for _, name := range []string{"b1", "b2", "b3"} {
		urls = append(urls, p.startBroker(t, name))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	for _, url := range append(urls, urls...) {
		agents.Go(func() {
			for p.refreshed.Load() < 100 && !t.Failed() && sleep.For(ctx, 100*time.Millisecond) { // within the agent's rate limit
				_, _ = p.printed.Write(c.call(t, url))
			}
		})
	}
	agents.Wait()
	must(t, ctx.Err())
	p.shell(t, callMCP, `"sub":"ann"`)
	p.shell(t, "auditor audit query --path mcp/docs --operation rotate.commit", "acme/b1", "acme/b2", "acme/b3")
	t.Logf("%d renewals, %d responses, %d hang-ups, %d requests to retry", p.refreshed.Load(), c.served.Load(), c.hungUp.Load(), c.deferred.Load())
	if c.hungUp.Load() == 0 || c.served.Load() == 0 {
		t.Error("the test needs both hang-ups and responses")
	}
}

// startBroker returns mcpURL as an agent reaches it through a new broker. The proxy's password opens every host in a base URL.
func (w *world) startBroker(t *testing.T, name string) string {
	socket := "./" + name + ".sock"
	w.start(t, fmt.Sprintf("hexrd dev exec /hexr/broker/acme/%[1]s -- sh -c 'echo $$ > %[1]s.pid; exec hexrd broker --listen %[2]s'", name, socket))
	testcluster.Until(t, "the broker", func() bool { return w.command("hexrd broker --check --listen "+socket).Run() == nil })
	out := w.start(t, "hexrd run --as acme/bot --proxy --broker "+socket+" -- sh -c 'env; exec sleep 3600'")
	var base []string
	testcluster.Until(t, "the agent", func() bool {
		base = regexp.MustCompile(`HTTPS_PROXY=http://hexrd:(\w+)@(.*)\n`).FindStringSubmatch(out.String())
		return base != nil
	})
	return "http://" + base[2] + "/" + base[1] + "/mcp.acme.test/mcp"
}

// crowd makes requests that can all be aborted at once.
type crowd struct {
	running                  sync.Map // from contexts to their cancel functions
	served, hungUp, deferred atomic.Int64
}

func (c *crowd) hangUp() {
	for _, cancel := range c.running.Range {
		cancel.(context.CancelFunc)()
	}
}

func (c *crowd) call(t *testing.T, url string) (response []byte) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.running.Store(ctx, cancel)
	defer c.running.Delete(ctx)
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	r.Header.Set("Authorization", "Bearer hexr~mcp~docs")
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	if err == nil {
		defer resp.Body.Close()
		response, err = httputil.DumpResponse(resp, true)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		c.hungUp.Add(1)
	case err == nil && resp.StatusCode == http.StatusOK:
		c.served.Add(1)
	case err == nil && resp.StatusCode == http.StatusServiceUnavailable: // a slow election
		c.deferred.Add(1)
	default:
		t.Errorf("%v %s", err, response)
	}
	return response
}
