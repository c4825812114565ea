package api_test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// vaultCaller sends requests below /v1/ to one node.
type vaultCaller struct {
	t           testing.TB
	web         *http.Client
	addr, token string
	header      http.Header
}

// vaultCallerOf has the certificate of an identity, or none if that is empty.
func vaultCallerOf(t testing.TB, c *testcluster.Cluster, id string) vaultCaller {
	web := c.HTTP(id)
	transport := web.Transport.(*http.Transport)
	transport.DisableKeepAlives, transport.MaxIdleConnsPerHost = false, 64
	t.Cleanup(web.CloseIdleConnections)
	return vaultCaller{t: t, web: web, addr: c.Addr()}
}

// vaultLogin has only a token.
func vaultLogin(t testing.TB, c *testcluster.Cluster, id string) vaultCaller {
	return vaultCallerOf(t, c, "").with(vaultCallerOf(t, c, id).newToken("POST auth/cert/login"))
}

func changeSetting(t testing.TB, c *testcluster.Cluster, name, value string) {
	t.Helper()
	if _, err := c.Operator.SetSetting(t.Context(), name, value); err != nil {
		t.Fatal(err)
	}
}

func (v vaultCaller) with(token string) vaultCaller { v.token = token; return v }
func (v vaultCaller) at(addr string) vaultCaller    { v.addr = addr; return v }

func (v vaultCaller) withHeader(name, value string) vaultCaller {
	v.header = http.Header{name: {value}}
	return v
}

// send takes "METHOD PATH [BODY]". Status 0 is an error of the connection.
func (v vaultCaller) send(request string) (status int, answer string) {
	var body strings.Builder
	status, err := v.sendTo(&body, request)
	if err != nil {
		return 0, err.Error()
	}
	return status, body.String()
}

func (v vaultCaller) sendTo(answer io.Writer, request string) (status int, err error) {
	parts := append(strings.SplitN(request, " ", 3), "")
	req, err := http.NewRequest(parts[0], "https://"+v.addr+"/v1/"+parts[1], strings.NewReader(parts[2]))
	if err != nil {
		return 0, err
	}
	maps.Copy(req.Header, v.header)
	if v.token != "" {
		req.Header.Set("X-Vault-Token", v.token)
	}
	resp, err := v.web.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	_, _ = io.Copy(answer, resp.Body)
	return resp.StatusCode, nil
}

// want retries a 503, as Vault's clients do.
func (v vaultCaller) want(request string, status int, piece string) (answer string) {
	v.t.Helper()
	var got int
	testcluster.Until(v.t, "an available node", func() bool {
		got, answer = v.send(request)
		return got != http.StatusServiceUnavailable
	})
	if got != status || !strings.Contains(answer, piece) {
		v.t.Errorf("%.100s: %d %.400s; want %d with %s", request, got, answer, status, piece)
	}
	return answer
}

func (v vaultCaller) await(request string, status int, piece string) {
	v.t.Helper()
	testcluster.Until(v.t, fmt.Sprint(request, " to answer ", status, piece), func() bool {
		got, answer := v.send(request)
		return got == status && strings.Contains(answer, piece)
	})
}

func (v vaultCaller) newToken(request string) string {
	v.t.Helper()
	var got struct {
		Auth struct {
			Token string `json:"client_token"`
		}
	}
	if json.Unmarshal([]byte(v.want(request, 200, `"token_type":"batch"`)), &got) != nil || got.Auth.Token == "" {
		v.t.Fatal("no token")
	}
	return got.Auth.Token
}

func TestVaultRoutes(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	vaultCallerOf(t, c, "/agent/acme/bot/main").want("GET secret/data/k", 400, "settings set vault_api true")
	changeSetting(t, c, "vault_api", "true")
	t.Run("values", func(t *testing.T) { vaultValues(t, c) })
	t.Run("scopes", func(t *testing.T) { vaultScopes(t, c) })
	t.Run("unreadable", func(t *testing.T) { vaultUnreadable(t, c) })
	t.Run("deletes", func(t *testing.T) { vaultDeletes(t, c) })
	t.Run("native-deletes", func(t *testing.T) { vaultAfterNativeDelete(t, c) })
	t.Run("bad-input", func(t *testing.T) { vaultBadInput(t, c) })
	t.Run("aliases", func(t *testing.T) { vaultAliases(t, c) })
	t.Run("parameters", func(t *testing.T) { vaultParameters(t, c) })
	t.Run("renewal", func(t *testing.T) { vaultRenewal(t, c) })
	t.Run("bearer", func(t *testing.T) { vaultBearer(t, c) })
	t.Run("limits", func(t *testing.T) {
		bot := vaultLogin(t, c, "/agent/limits/bot/main")
		changeSetting(t, c, "rate_burst", "10")
		changeSetting(t, c, "rate_per_second", "1")
		bot.want(`POST agent/limits/bot/destroy/k {"versions":[1`+strings.Repeat(",1", 99)+`]}`, 204, "")
		bot.want("GET secret/data/k", 429, `"errors":["`) // each version was charged
	})
}

func vaultValues(t *testing.T, c *testcluster.Cluster) {
	native, bot := vaultCallerOf(t, c, "/agent/values/bot/main"), vaultLogin(t, c, "/agent/values/bot/main")
	native.want(`PUT secrets/k {"value":"{\"a\":1}","metadata":{"team":"x"}}`, 200, "")
	bot.want("GET kv/data/k", 200, `"data":{"value":"{\"a\":1}"}`)
	for data, stored := range map[string]string{
		`{"value":"text"}`: `"value":"text"`, `{"value_base64":"/w=="}`: `"data":"/w=="`,
		`{"n":12345678901234567890.10}`: `"value":"{\"n\":12345678901234567890.10}"`, `{}`: `"value":"{}"`,
	} {
		bot.want(`POST secret/data/k {"cas":0,"data":`+data+`}`, 200, `"custom_metadata":{"team":"x"}`)
		bot.want("GET secret/data/k", 200, `"data":`+data)
		native.want("GET secrets/k", 200, stored)
	}
	var read struct {
		ID string `json:"request_id"`
	}
	_ = json.Unmarshal([]byte(bot.want("GET secret/data/k", 200, "")), &read)
	native.want("GET audit", 200, `"request_id":"`+read.ID+`"`)

	native.want(`PUT secrets/o {"object":true,"value":" {\"c\": 1, \"a\": 2}"}`, 200, "")
	bot.want(`PATCH secret/data/o {"data":{"b":3,"a":null}}`, 200, "")
	bot.want("GET secret/data/o", 200, `"data":{"b":3,"c":1}`)
	native.want(`PUT secrets/o {"object":true,"value":"{\"a\":1,\"a\":2}"}`, 200, "")
	bot.want(`PATCH secret/data/o {"data":{"b":3}}`, 400, "cannot be patched")

	bot.want(`POST secret/data/p {"data":{}}`, 200, "")
	var patches sync.WaitGroup
	for _, field := range "abcdef" {
		patches.Go(func() { bot.want(fmt.Sprintf(`PATCH secret/data/p {"data":{"%c":1}}`, field), 200, "") })
	}
	patches.Wait()
	bot.want("GET secret/data/p", 200, `{"a":1,"b":1,"c":1,"d":1,"e":1,"f":1}`)
}

func vaultScopes(t *testing.T, c *testcluster.Cluster) {
	main, writer := vaultLogin(t, c, "/agent/acme/bot/main"), vaultLogin(t, c, "/agent/acme/bot/writer")
	researcher, other := vaultLogin(t, c, "/agent/acme/bot/researcher"), vaultLogin(t, c, "/agent/acme/other/main")
	foreign, provisioner := vaultLogin(t, c, "/agent/acme-corp/bot/main"), vaultLogin(t, c, "/hexr/provisioner/acme/ci")
	const data = ` {"data":{"value":"v"}}`
	main.want("POST secret/data/key"+data, 200, "")
	main.want("POST process/acme/bot/researcher/data/dir/notes"+data, 200, "")
	provisioner.want("POST tenant/acme/data/shared"+data, 200, "")

	writer.want("GET secret/data/key", 200, `"v"`)
	researcher.want(`PATCH secret/data/dir/notes {"data":{"more":1}}`, 200, `"version":2`)
	writer.want("GET secret/data/dir/notes", 403, "permission denied")
	main.want("GET secret/data/dir/notes", 403, "")
	main.want("PATCH process/acme/bot/researcher/data/dir/notes"+data, 403, "")
	writer.want("GET process/acme/bot/researcher/data/dir/notes", 403, "")
	other.want("GET secret/data/shared", 200, `"v"`)
	other.want("GET secret/data/key", 404, `{"errors":[]}`)
	other.want("GET agent/acme/bot/data/key", 403, "")
	foreign.want("GET secret/data/shared", 404, "")
	foreign.want("GET tenant/acme/data/shared", 403, "")
	provisioner.want("GET tenant/acme/data/shared", 403, "")
	provisioner.want("PATCH tenant/acme/data/shared"+data, 403, "")
	researcher.want("LIST secret/metadata", 200, `["dir/","key","shared"]`)
	writer.want("LIST secret/metadata", 200, `["key","shared"]`)

	writer.want("POST process/acme/bot/researcher/data/w"+data, 403, "")
	other.want("POST agent/acme/bot/data/w"+data, 403, "")
	main.want("POST tenant/acme/data/w"+data, 403, "")
	main.want("POST secret/data/shared"+data, 400, "shadowed")
	main.want("PATCH secret/data/shared"+data, 403, "")
	writer.want("DELETE secret/metadata/key", 403, "")
	main.want("POST process/acme/bot/main/data/key"+data, 200, "") // hides the agent's secret from main
	for _, request := range []string{
		"DELETE secret/data/%s", "DELETE secret/metadata/%s", `POST secret/delete/%s {"versions":[1]}`, `POST secret/destroy/%s {"versions":[1]}`,
	} {
		main.want(fmt.Sprintf(request, "shared"), 400, "another one")
		main.want(fmt.Sprintf(request, "key"), 400, "another one")
	}
	writer.want("GET secret/data/key", 200, `"v"`)
	researcher.want("DELETE secret/data/dir/notes", 400, "another one")
	for _, mount := range []string{"secret", "agent/acme/", "agent/acme/*", "process/acme/bot/*", "process/acme//x", "tenant/*"} {
		provisioner.want("POST "+mount+"/data/wide"+data, 400, "tenant/TENANT")
	}
}

func vaultUnreadable(t *testing.T, c *testcluster.Cluster) {
	provisioner, bot := vaultCallerOf(t, c, "/hexr/provisioner/traps/ci"), vaultLogin(t, c, "/agent/traps/bot/main")
	const put = ` {"value":"sk-0123456789","scope":"spiffe://hexr.cloud/agent/traps/*",`
	provisioner.want("PUT secrets/brokered"+put+`"binding":{"targets":[{"host":"api.example.com","place":"bearer"}]}}`, 200, "")
	bot.want("GET secret/data/brokered?version=1", 403, "hidden")
	bot.want(`PATCH secret/data/brokered {"data":{}}`, 403, "hidden")
	provisioner.want("DELETE tenant/traps/metadata/brokered", 204, "")
	provisioner.want("GET tenant/traps/metadata/brokered", 404, "")
	provisioner.want("LIST tenant/traps/metadata", 404, "")
	provisioner.want("LIST tenant/traps/metadata?exclude_deleted=false", 404, "")
	provisioner.want(`POST tenant/traps/data/brokered {"data":{"key":"sk-9876543210"}}`, 400, "hidden")
	provisioner.want(`POST tenant/traps/data/brokered {"data":{"value":"sk-9876543210"}}`, 200, "")
	bot.want("GET secret/data/brokered", 403, "hidden")

	provisioner.want("PUT secrets/canary"+put+`"canary":"block"}`, 200, "")
	bot.want("GET secret/data/canary", 403, "cannot access")
	bot.want("GET secret/data/other", 403, "blocked")
	bot.want("POST auth/token/create", 403, "blocked")
	bot.await("POST auth/token/renew-self", 403, "blocked")
	bot.await("GET auth/token/lookup-self", 403, "blocked")
}

func vaultBadInput(t *testing.T, c *testcluster.Cluster) {
	bot := vaultLogin(t, c, "/agent/input/bot/main")
	bot.want(`POST secret/data/k {"data":{"value":"kept"}}`, 200, "")
	for _, body := range []string{
		``, `null`, `[]`, `{"data":null}`, `{"data":"x"}`, `{"data":{"a":1,"a":2}}`, `{"data":{"a":"\ud800"}}`, "{\"data\":{\"a\":\"\xff\"}}",
		`{"data":{}}{}`, `{"data":{},"options":{"cas":-1}}`, `{"data":{},"options":{"cas":""}}`, `{"data":{},"options":7}`,
		`{"data":{"a":` + strings.Repeat("[", 5000) + strings.Repeat("]", 5000) + `}}`,
	} {
		bot.want("POST secret/data/k "+body, 400, `"errors":["`)
	}
	for _, versions := range []string{`[]`, `[0]`, `[1,"0"]`, `[null]`, `[""]`, `[1.5]`, `null`} {
		for _, verb := range []string{"delete", "undelete", "destroy"} {
			bot.want("POST secret/"+verb+`/k {"versions":`+versions+`}`, 400, "versions")
		}
	}
	bot.want("DELETE secret/metadata/k?version=1", 400, "single versions")
	bot.want(`POST secret/data/k {"data":{"value":"`+strings.Repeat("x", 70_000)+`"}}`, 413, "value_max_bytes")
	bot.want(`POST secret/data/k {"data":{"value":"`+strings.Repeat("x", 500_000)+`"}}`, 413, "the request body is too large")
	bot.want(`POST auth/token/create {"ttl":"-1s"}`, 400, "ttl")
	bot.want("GET secret/data/k", 200, `"kept"`)
}

// BenchmarkHTTPGet compares a native get over mutual TLS with a Vault get that has only a token.
func BenchmarkHTTPGet(b *testing.B) {
	c := testcluster.Start(b, 3)
	for name, value := range map[string]string{"vault_api": "true", "rate_per_second": "1000000", "rate_burst": "1000000"} {
		changeSetting(b, c, name, value)
	}
	native := vaultCallerOf(b, c, "/agent/acme/bot/main")
	native.await(`PUT secret/data/k {"data":{"value":"`+strings.Repeat("x", 100)+`"}}`, 200, "")
	gets := func(caller vaultCaller, request string) func(*testing.B) {
		return func(b *testing.B) {
			b.ReportAllocs()
			b.SetParallelism(max(1, 32/runtime.GOMAXPROCS(0)))
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if status, answer := caller.send(request); status != http.StatusOK {
						b.Error(answer)
						return
					}
				}
			})
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "gets/s")
		}
	}
	b.Run("native", gets(native, "GET secrets/k"))
	b.Run("vault", gets(vaultLogin(b, c, "/agent/acme/bot/main"), "GET secret/data/k"))
}
