package consent

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/oauth2"
)

// web is an in-memory stand-in for servers that deviate. test/oauth uses a real provider.
type web map[string]http.HandlerFunc

func (w web) RoundTrip(r *http.Request) (*http.Response, error) {
	recorder, handle := httptest.NewRecorder(), w[r.URL.Host+r.URL.Path]
	if handle == nil {
		handle = http.NotFound
	}
	handle(recorder, r)
	return recorder.Result(), nil
}

func answer(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if header != nil {
			w.Header().Set(header[0], header[1])
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

const (
	resourceAt   = "mcp.test/.well-known/oauth-protected-resource/mcp"
	resourceJSON = `{"resource": "https://mcp.test/mcp", "authorization_servers": ["https://id.test/t"], "scopes_supported": ["read"]}`
	serverAt     = "id.test/.well-known/oauth-authorization-server/t"
	serverJSON   = `{"issuer": "https://id.test/t", "authorization_endpoint": "https://id.test/auth", "token_endpoint": "https://id.test/token",
		"registration_endpoint": "https://id.test/register", "code_challenge_methods_supported": ["S256"], "scopes_supported": ["offline_access"],
		"authorization_response_iss_parameter_supported": true}`
	issuedJSON = `{"access_token": "hunter2-access", "refresh_token": "hunter2-refresh", "expires_in": 60}`
	approval   = "code=hunter2-code&iss=https://id.test/t"
)

func edited(document, from, to string) http.HandlerFunc {
	return answer(200, strings.Replace(document, from, to, 1))
}

// connect runs all steps for an MCP server, with a user who pastes a stale redirect and then one with this query.
func connect(t *testing.T, changes web, query string) (string, error) {
	servers := web{
		resourceAt: answer(200, resourceJSON), serverAt: answer(200, serverJSON),
		"id.test/register": answer(201, `{"client_id": "new"}`), "id.test/token": answer(200, issuedJSON),
	}
	maps.Copy(servers, changes)
	c, pasted := Config{Transport: servers, Params: map[string]string{}}, make(chan string, 2)
	redirect := &Redirect{URL: "https://app.test/", Pasted: pasted, Rejected: func() {}}
	for _, step := range []func() error{
		func() error { return c.DiscoverResource(t.Context(), "https://mcp.test/mcp") },
		func() error { return c.DiscoverEndpoints(t.Context()) },
		c.Validate,
		func() error { return c.Register(t.Context(), redirect) },
	} {
		if err := step(); err != nil {
			return "", err
		}
	}
	grant, err := c.Authorize(t.Context(), redirect, func(page string) {
		pasted <- redirect.URL + "?error=stale&state=other"
		pasted <- redirect.URL + "?" + query + "&state=" + queryOf(page).Get("state")
		close(pasted)
	})
	return fmt.Sprintf("%v %v basic=%t refresh=%q", c.Scopes, c.Exchange().GetParams(), c.Exchange().GetBasic(), grant.RefreshToken), err
}

func queryOf(page string) url.Values {
	u, _ := url.Parse(page)
	return u.Query()
}

func refuseResourceInRefresh(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("refresh_token") != "" && r.FormValue("resource") != "" {
		answer(400, `{"error": "invalid_target"}`)(w, r)
		return
	}
	edited(issuedJSON, "hunter2-refresh", r.FormValue("grant_type"))(w, r)
}

func TestServers(t *testing.T) {
	const usual = `[read offline_access] map[resource:https://mcp.test/mcp] basic=false refresh="hunter2-refresh"`
	challenge := answer(401, "", "WWW-Authenticate", `Bearer error="no scope=x", scope="a b", resource_metadata=https://mcp.test/about`)
	for name, c := range map[string]struct {
		web         web
		query, want string
	}{
		"usual":     {nil, approval, usual},
		"OpenID":    {web{serverAt: answer(200, "<html>"), "id.test/t/.well-known/openid-configuration": answer(200, serverJSON)}, approval, usual},
		"challenge": {web{resourceAt: nil, "mcp.test/mcp": challenge, "mcp.test/about": answer(200, resourceJSON)}, approval, "[a b offline_access]"},
		"own issuer": {
			web{resourceAt: nil, "mcp.test/.well-known/oauth-authorization-server": edited(serverJSON, "id.test/t", "mcp.test/")},
			"code=c&iss=https://mcp.test/", "[] map[resource:",
		},
		"confidential": {
			web{"id.test/register": answer(201, `{"client_id": "a", "client_secret": "b", "token_endpoint_auth_method": "client_secret_basic"}`)},
			approval, "basic=true",
		},
		"resource refused": {web{"id.test/token": refuseResourceInRefresh}, approval, `map[] basic=false refresh="refresh_token"`},
		"lasting token":    {web{"id.test/token": answer(200, `{"access_token": "a"}`)}, approval, `refresh="hexrd:none"`},

		"other resource":   {web{resourceAt: edited(resourceJSON, "mcp.test", "bank.test")}, approval, "another resource"},
		"other path":       {web{resourceAt: edited(resourceJSON, "test/mcp", "test/mc")}, approval, "another resource"},
		"other issuer":     {web{serverAt: edited(serverJSON, "id.test/t", "id.test/u")}, approval, "another issuer"},
		"no PKCE":          {web{serverAt: edited(serverJSON, "S256", "plain")}, approval, "PKCE"},
		"plain endpoint":   {web{serverAt: edited(serverJSON, "https://id.test/auth", "http://id.test/auth")}, approval, "must be https"},
		"no registration":  {web{"id.test/register": nil}, approval, "--client-id"},
		"wrong iss":        {nil, approval + "2", "unexpected issuer"},
		"missing iss":      {nil, "code=hunter2", "unexpected issuer"},
		"denied":           {nil, "error=access_denied&iss=https://id.test/t", "access_denied"},
		"unknown resource": {nil, "error=invalid_target&iss=https://id.test/t", "--token-param resource="},
		"wrong state":      {nil, approval + "&state=other", "standard input closed"},
		"no refresh token": {web{"id.test/token": edited(issuedJSON, "refresh_token", "x")}, approval, `refresh="hexrd:none"`},
		"error with 200":   {web{"id.test/token": answer(200, `{"error": "bad_code", "error_description": "hunter2"}`)}, approval, `200 "bad_code"`},
		"moved":            {web{"id.test/token": answer(307, "hunter2", "Location", "/new"), "id.test/new": answer(200, issuedJSON)}, approval, "answered 307"},
	} {
		got, err := connect(t, c.web, c.query)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || err != nil && strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestPresets(t *testing.T) {
	for name, want := range map[string]string{
		"atlassian": "scope=a+b+offline_access&", "github": "scope=a+b&", "google": "?access_type=offline&client_id=", "hubspot": "scope=a+b&",
		"microsoft": "scope=a+b+offline_access&", "salesforce": "scope=a+b+refresh_token&", "slack": "scope=a%2Cb&",
	} {
		c, page := Config{ClientID: "id", ClientSecret: "secret", Scopes: []string{"a", "b"}}, ""
		Presets[name].Apply(&c)
		c.Transport = web{strings.TrimPrefix(c.TokenURL, "https://"): func(w http.ResponseWriter, r *http.Request) {
			proof := oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier"))
			if r.FormValue("code") == "right" && r.FormValue("client_secret") == "secret" && proof == queryOf(page).Get("code_challenge") {
				answer(200, issuedJSON)(w, r)
			}
		}}
		redirect, err := OpenRedirect(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		visited := make(chan struct{})
		_, err = c.Authorize(t.Context(), redirect, func(shown string) {
			page = shown
			go func() {
				defer close(visited)
				for _, query := range []string{"?code=stray", "?code=right&state=" + queryOf(shown).Get("state")} {
					if resp, err := http.Get(redirect.URL + query); err == nil {
						_ = resp.Body.Close()
					}
				}
			}()
		})
		<-visited
		redirect.Close()
		if err != nil || !strings.Contains(page, want) {
			t.Errorf("%s: %v, %s", name, err, page)
		}
	}
}

func FuzzChallenge(f *testing.F) {
	f.Add(`a", scope="b`)
	f.Fuzz(func(t *testing.T, realm string) {
		if got := parseChallenge(fmt.Sprintf(`Bearer scope="read", realm=%q`, realm)); got["scope"] != "read" || len(got) != 2 {
			t.Errorf("a quoted string became parameters: %q", got)
		}
	})
}
