//go:build oauth

package oauth

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/oauth2"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	issuer       = "https://id.acme.test"
	mcpURL       = "https://mcp.acme.test/mcp"
	callback     = "http://127.0.0.1/callback"
	clientSecret = "real+client/secret=1234567890" // of the clients "basic" and "post"
)

// provider is oidc-provider at issuer, with two APIs that accept its tokens: mcpURL and api.acme.test.
// It fails the test if a refresh token is sent twice.
type provider struct {
	*world
	t       *testing.T
	backend *httputil.ReverseProxy

	life      atomic.Int64 // if set, replaces expires_in; the tokens stay valid for longer
	issued    atomic.Int64 // access tokens
	refreshed atomic.Int64
	onRefresh atomic.Pointer[func(count int64)] // runs after a rotation, before the broker gets the response
	spent     sync.Map                          // refresh tokens
}

func (w *world) startProvider(t *testing.T) *provider {
	script, err := filepath.Abs("testdata/provider.mjs")
	must(t, err)
	out := w.start(t, fmt.Sprintf("env HEXRD_OAUTH='%s' CLIENT_SECRET=%s node '%s'", os.Getenv("HEXRD_OAUTH"), w.secret(clientSecret), script))
	var port []string
	testcluster.Until(t, "oidc-provider", func() bool {
		port = regexp.MustCompile(`port (\d+)\n`).FindStringSubmatch(out.String())
		return port != nil
	})
	p := &provider{world: w, t: t, backend: &httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: "127.0.0.1:" + port[1]})
			r.SetXForwarded()
		},
	}}
	w.routes.Handle("id.acme.test/", p.backend)
	w.routes.HandleFunc("POST id.acme.test/token", p.token)
	w.routes.HandleFunc("api.acme.test/", p.api)
	w.routes.HandleFunc("mcp.acme.test/mcp", p.api)
	w.routes.HandleFunc("mcp.acme.test/.well-known/oauth-protected-resource/mcp", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, http.StatusOK, object{"resource": mcpURL, "authorization_servers": []string{issuer}, "scopes_supported": []string{"read"}})
	})
	return p
}

// token observes the token endpoint.
func (p *provider) token(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	form, _ := url.ParseQuery(string(body))
	if _, twice := p.spent.LoadOrStore(form.Get("refresh_token"), true); twice && form.Has("refresh_token") {
		p.t.Error("a refresh token was sent twice")
	}
	recorded, answer := httptest.NewRecorder(), object{}
	p.backend.ServeHTTP(recorded, r)
	_ = json.Unmarshal(recorded.Body.Bytes(), &answer)
	for _, field := range []string{"access_token", "refresh_token"} {
		if token, ok := answer[field].(string); ok {
			p.secret(token)
		}
	}
	if recorded.Code == http.StatusOK {
		p.issued.Add(1)
		if life := p.life.Load(); life != 0 {
			answer["expires_in"] = life
		}
		if form.Has("refresh_token") {
			if count, hook := p.refreshed.Add(1), p.onRefresh.Load(); hook != nil {
				(*hook)(count)
			}
		}
	}
	respond(w, recorded.Code, answer)
}

// api responds with what the provider knows about the request's token, and echoes the token.
func (p *provider) api(w http.ResponseWriter, r *http.Request) {
	token := bearer(r)
	about := p.post("/token/introspection", token)
	if about["active"] != true || r.Host == "mcp.acme.test" && about["aud"] != mcpURL {
		w.Header().Set("WWW-Authenticate", `Bearer resource_metadata="https://mcp.acme.test/.well-known/oauth-protected-resource/mcp"`)
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	about["echo"] = token
	w.Header().Set("Echo", token)
	respond(w, http.StatusOK, about)
}

// post sends a token to an endpoint of the provider, as the client "post". It returns nil without a JSON response.
func (p *provider) post(path, token string) (answer object) {
	resp, err := (&http.Client{Transport: p.direct}).PostForm(issuer+path, url.Values{"token": {token}, "client_id": {"post"}, "client_secret": {clientSecret}})
	if err == nil {
		defer resp.Body.Close()
		_ = json.NewDecoder(resp.Body).Decode(&answer)
	}
	return answer
}

// register creates a public client, and returns its ID.
func (p *provider) register(t *testing.T) string {
	resp, err := (&http.Client{Transport: p.direct}).Post(issuer+"/reg", "application/json", strings.NewReader(`{"application_type": "native",
		"token_endpoint_auth_method": "none", "grant_types": ["authorization_code", "refresh_token"], "redirect_uris": ["`+callback+`"]}`))
	must(t, err)
	defer resp.Body.Close()
	var client object
	must(t, json.NewDecoder(resp.Body).Decode(&client))
	return client["client_id"].(string)
}

// consent submits the provider's login and consent forms, and returns a refresh token for mcpURL.
func (p *provider) consent(t *testing.T, id, secret string) string {
	jar, err := cookiejar.New(nil)
	must(t, err)
	var code string
	user := &http.Client{Transport: p.direct, Jar: jar, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if code = r.URL.Query().Get("code"); r.URL.Scheme == "http" {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	app := oauth2.Config{ClientID: id, ClientSecret: secret, RedirectURL: callback, Scopes: []string{"openid", "read"},
		Endpoint: oauth2.Endpoint{AuthURL: issuer + "/auth", TokenURL: issuer + "/token", AuthStyle: oauth2.AuthStyleInParams}}
	verifier := oauth2.GenerateVerifier()
	page, err := user.Get(app.AuthCodeURL("state", oauth2.S256ChallengeOption(verifier), oauth2.SetAuthURLParam("resource", mcpURL)))
	must(t, err)
	must(t, page.Body.Close())
	for _, prompt := range []string{"login", "consent"} {
		page, err = user.PostForm(page.Request.URL.String(), url.Values{"prompt": {prompt}, "login": {"ann"}})
		must(t, err)
		must(t, page.Body.Close())
	}
	token, err := app.Exchange(context.WithValue(t.Context(), oauth2.HTTPClient, user), code, oauth2.VerifierOption(verifier))
	must(t, err)
	return token.RefreshToken
}

type object = map[string]any

func respond(w http.ResponseWriter, status int, body object) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}
