//go:build oauth && people

package oauth

import (
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/oauth2"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	keycloakAddress = "127.0.0.1:8080" // the test has its own network namespace
	realm           = issuer + "/realms/acme"
)

// startKeycloak serves testdata/realm.json. Its ID tokens are so short that each command refreshes, and its refresh tokens work once.
func (w *world) startKeycloak(t *testing.T) {
	installed := os.Getenv("HEXRD_KEYCLOAK")
	if installed == "" {
		t.Fatal("use `make test-keycloak`")
	}
	out := w.start(t, fmt.Sprintf("env -i PATH=\"$PATH\" HOME='%s' JAVA_OPTS='%s' '%s/bin/kc.sh' start --optimized --cache local "+
		"--hostname %s --http-enabled true --http-host 127.0.0.1 --proxy-headers xforwarded "+
		"--bootstrap-admin-username admin --bootstrap-admin-password password", t.TempDir(), os.Getenv("JAVA_OPTS"), installed, issuer))
	t.Cleanup(func() { t.Log(out.String()) })
	for _, step := range []string{"Initializing database schema", "Initializing master realm", "Listening on"} {
		testcluster.Until(t, step, func() bool { return strings.Contains(out.String(), step) })
	}
	w.routeToKeycloak()
	settings, err := os.ReadFile("testdata/realm.json")
	must(t, err)
	w.administer(t, http.MethodPost, "", string(settings))
}

func (w *world) routeToKeycloak() {
	w.routes.Handle("id.acme.test/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: keycloakAddress})
		r.SetXForwarded()
	}})
}

// administer calls Keycloak's admin API below /admin/realms, and returns the ID of what it created.
func (w *world) administer(t *testing.T, method, route, body string) string {
	t.Helper()
	ctx := context.WithValue(t.Context(), oauth2.HTTPClient, &http.Client{Transport: w.direct})
	app := oauth2.Config{ClientID: "admin-cli", Endpoint: oauth2.Endpoint{TokenURL: issuer + "/realms/master/protocol/openid-connect/token"}}
	token, err := app.PasswordCredentialsToken(ctx, "admin", "password")
	must(t, err)
	req, err := http.NewRequest(method, issuer+"/admin/realms"+route, strings.NewReader(body))
	must(t, err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := app.Client(ctx, token).Do(req)
	must(t, err)
	defer resp.Body.Close()
	successfulBody(t, resp)
	return path.Base(resp.Header.Get("Location"))
}

// createAccount leaves everything else at Keycloak's defaults, and returns the account's sub.
func (w *world) createAccount(t *testing.T, email string) string {
	name, _, _ := strings.Cut(email, "@")
	return w.administer(t, http.MethodPost, "/acme/users", fmt.Sprintf(`{"username": %q, "email": %q, "firstName": "A", "lastName": "B",
		"enabled": true, "credentials": [{"type": "password", "value": "password"}]}`, name, email))
}

func successfulBody(t *testing.T, resp *http.Response) string {
	t.Helper()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode/100 != 2 {
		t.Fatalf("%s: %s, %v\n%s", resp.Request.URL.Path, resp.Status, err, body)
	}
	return string(body)
}

// visitor is a user's browser. Keycloak's pages need only cookies and forms.
type visitor struct {
	name   string
	client *http.Client
}

func (w *world) visitor(name string) visitor {
	jar, _ := cookiejar.New(nil)
	transport := &http.Transport{DisableKeepAlives: true} // for hexrd's redirect URL
	transport.RegisterProtocol("https", w.direct)
	return visitor{name, &http.Client{Jar: jar, Transport: transport}}
}

var (
	keycloakPage = regexp.MustCompile(`(` + realm + `/protocol/openid-connect/auth\?\S+)\n`)
	formAction   = regexp.MustCompile(`<form [^>]*action="([^"]+)"`)
	hiddenCode   = regexp.MustCompile(`name="code" value="([^"]+)"`)
)

// follow visits each page that a command prints, until it exits. That must take the given number of pages.
func (v visitor) follow(d *dialogue, pages int) *dialogue {
	d.t.Helper()
	visited := 0
	testcluster.Until(d.t, "the command to exit", func() bool {
		for _, page := range keycloakPage.FindAllStringSubmatch(d.out.String(), -1)[visited:] {
			v.visit(d.t, page[1])
			visited++
		}
		return d.hasExited()
	})
	if visited != pages {
		d.t.Errorf("%s visited %d pages, want %d", v.name, visited, pages)
	}
	return d
}

// visit submits the login form and the consent form, if Keycloak shows them.
func (v visitor) visit(t *testing.T, page string) {
	resp, err := v.client.Get(page)
	must(t, err)
	defer resp.Body.Close()
	for forms, body := 0, successfulBody(t, resp); !strings.Contains(body, "Close this tab"); forms++ {
		action := formAction.FindStringSubmatch(body)
		if action == nil || forms == 2 {
			t.Fatalf("an unexpected page:\n%s", body)
		}
		form := url.Values{"username": {v.name}, "password": {"password"}}
		if code := hiddenCode.FindStringSubmatch(body); code != nil {
			form = url.Values{"code": code[1:], "accept": {"Yes"}}
		}
		next, err := v.client.PostForm(issuer+strings.TrimPrefix(html.UnescapeString(action[1]), issuer), form)
		must(t, err)
		body = successfulBody(t, next)
		must(t, next.Body.Close())
	}
}
