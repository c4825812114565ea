package consent

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
)

func TestExpectIssuer(t *testing.T) {
	const (
		entra   = "https://login.microsoftonline.com"
		tenants = entra + "/{tenantid}/v2.0"
		id, mcp = "https://id.test", "https://mcp.test"
		ok      = "<nil>"
	)
	for name, c := range map[string]struct{ at, named, endpoints, expect, tokenURL, iss, want string }{
		"no flag":          {id + "/t", id, id, "", "", id, "--expect-issuer 'https://id.test'"},
		"wrong flag":       {id, id, id, mcp, "", id, "--expect-issuer 'https://id.test'"},
		"path dropped":     {id + "/t", id, id, id + "/", "", id, ok},
		"other host":       {mcp, id, id, id, "", id, ok},
		"other redirect":   {mcp, id, id, id, "", mcp, "unexpected issuer"},
		"borrowed name":    {mcp, id, mcp, id, "", id, "with --token-url"},
		"chosen endpoint":  {mcp, id, mcp, id, mcp + "/token", id, ok},
		"shell syntax":     {id, id + "/'$(x)", id, "", "", id, "invalid issuer"},
		"Entra, no flag":   {entra + "/common/v2.0", tenants, entra, "", "", "", "--expect-issuer '" + tenants + "'"},
		"Entra":            {entra + "/common/v2.0", tenants, entra, tenants, "", entra + "/72f9/v2.0", ok},
		"Entra, elsewhere": {entra + "/common/v2.0", tenants, entra, tenants, "", id + "/72f9/v2.0", "unexpected issuer"},
	} {
		metadata := strings.NewReplacer(id+`/t"`, c.named+`"`, id, c.endpoints).Replace(serverJSON)
		if c.endpoints == entra {
			metadata = strings.Replace(metadata, `"code_challenge_methods_supported": ["S256"],`, "", 1)
		}
		app := Config{Issuer: c.at, ExpectIssuer: c.expect, TokenURL: c.tokenURL}
		app.Transport = web{strings.TrimPrefix(c.at, "https://") + openIDMetadata: answer(200, metadata)}
		err := cmp.Or(app.DiscoverEndpoints(t.Context()), app.checkAnswer(url.Values{"code": {"c"}, "iss": {c.iss}}))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

func TestConsentPageAsksForARefreshToken(t *testing.T) {
	for page, want := range map[string]string{
		"https://accounts.google.com/o/oauth2/v2/auth":                    "[offline] [consent]",
		"https://accounts.google.com/o/oauth2/v2/auth?access_type=online": "[online] [consent]",
		Presets["google"].authURL:                                         "[offline] [consent]",
		Presets["microsoft"].authURL:                                      "[] []",
		"https://id.test/auth":                                            "[] [consent]",
		"https://id.test/auth?prompt=login":                               "[] [login]",
	} {
		c, pasted, got := Config{AuthURL: page, server: serverMetadata{Scopes: []string{offlineAccess}}}, make(chan string), ""
		close(pasted)
		_, _ = c.Authorize(t.Context(), &Redirect{Pasted: pasted}, func(shown string) {
			got = fmt.Sprint(queryOf(shown)["access_type"], queryOf(shown)["prompt"])
		})
		if got != want {
			t.Errorf("%s: access_type and prompt are %s, want %s", page, got, want)
		}
	}
}

func TestRegistrationWithoutRefreshTokens(t *testing.T) {
	_, err := connect(t, web{"id.test/register": func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "refresh_token") {
			answer(400, `{"error": "invalid_client_metadata"}`)(w, r)
			return
		}
		answer(201, `{"client_id": "new"}`)(w, r)
	}}, approval)
	if err != nil {
		t.Error(err)
	}
}

func TestAnOutageIsNoRefusal(t *testing.T) {
	down := answer(200, `{"ok": false, "error": "service_unavailable"}`)
	for step, servers := range map[string]web{
		"discovery":    {resourceAt: answer(429, "")},
		"registration": {"id.test/register": answer(503, "")},
		"code":         {"id.test/token": down},
		"probe": {"id.test/token": func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("refresh_token") != "" && r.FormValue("resource") != "" {
				down(w, r)
				return
			}
			answer(200, issuedJSON)(w, r)
		}},
	} {
		if _, err := connect(t, servers, approval); !strings.Contains(fmt.Sprint(err), tryLater) {
			t.Errorf("%s: %v", step, err)
		}
	}
	for code, ended := range map[string]bool{"temporarily_unavailable": false, "invalid_grant": true} {
		server := httptest.NewServer(answer(400, `{"error": "`+code+`"}`))
		s := Session{TokenURL: server.URL, RefreshToken: "r"}
		if err := s.Refresh(t.Context()); err == nil || errors.Is(err, ErrSessionEnded) != ended {
			t.Errorf("a sign-in, %s: %v", code, err)
		}
		server.Close()
	}
}

func TestRetryWithoutOfflineAccess(t *testing.T) {
	const once, twice = "[a offline_access/consent]", "[a offline_access/consent retry a/]"
	for name, c := range map[string]struct {
		scopes, first, second, steps string
		ok                           bool
	}{
		"refused at the page":    {"a", "error=invalid_scope", "code=good", twice, true},
		"refused for the user":   {"a", "code=not_allowed", "code=good", twice, true},
		"another scope is wrong": {"a", "error=invalid_scope", "error=invalid_scope", twice, false},
		"the user declined":      {"a", "error=access_denied", "", once, false},
		"another error":          {"a", "code=invalid_client", "", once, false},
		"asked for by the user":  {"a offline_access", "error=invalid_scope", "", once, false},
	} {
		app := Config{Issuer: "https://id.test/t", Scopes: strings.Fields(c.scopes), Transport: web{
			serverAt: answer(200, serverJSON),
			"id.test/token": func(w http.ResponseWriter, r *http.Request) {
				if code := r.FormValue("code"); code != "good" {
					answer(400, `{"error": "`+code+`"}`)(w, r)
					return
				}
				answer(200, issuedJSON)(w, r)
			},
		}}
		redirect, err := OpenRedirect(t.Context(), "")
		if err := cmp.Or(err, app.DiscoverEndpoints(t.Context())); err != nil {
			t.Fatal(err)
		}
		var steps []string
		var browser sync.WaitGroup
		next := c.first
		redirect.Retrying = func() { steps, next = append(steps, "retry"), c.second }
		_, err = app.Authorize(t.Context(), redirect, func(shown string) {
			page := queryOf(shown)
			steps = append(steps, page.Get("scope")+"/"+page.Get("prompt"))
			back := redirect.URL + "?iss=https://id.test/t&state=" + page.Get("state") + "&" + next
			browser.Go(func() {
				if resp, err := http.Get(back); err == nil {
					_ = resp.Body.Close()
				}
			})
		})
		browser.Wait()
		redirect.Close()
		if fmt.Sprint(steps) != c.steps || (err == nil) != c.ok {
			t.Errorf("%s: %v, %v", name, steps, err)
		}
	}
}

func TestOnlyEntraGetsScopeInRefresh(t *testing.T) {
	for _, c := range []struct {
		preset string
		params map[string]string
		want   string
	}{
		{"microsoft", nil, "map[scope:api://app/use offline_access]"},
		{"microsoft", map[string]string{"scope": "other"}, "map[scope:other]"},
		{"microsoft", map[string]string{"scope": ""}, "map[]"},
		{"google", nil, "map[]"},
	} {
		app := Config{Scopes: []string{"api://app/use"}, Params: c.params}
		Presets[c.preset].Apply(&app)
		if got := fmt.Sprint(app.Exchange().GetParams()); got != c.want {
			t.Errorf("%s with %v: brokers send %s", c.preset, c.params, got)
		}
	}
}
