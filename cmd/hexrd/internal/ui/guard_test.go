package ui

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// ask sends a request as a browser would: headers come in pairs.
func ask(g *guard, method, target string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	r.Host = "127.0.0.1:7000"
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	g.ServeHTTP(w, r)
	return w
}

// TestAddressWorksOnce: the token becomes a cookie that scripts and other sites' pages don't get, for one path.
func TestAddressWorksOnce(t *testing.T) {
	g := newGuard("7000", http.NotFoundHandler())
	address := strings.TrimPrefix(g.address(), "http://127.0.0.1:7000")
	first := ask(g, "GET", address)
	cookies := first.Result().Cookies()
	if first.Code != http.StatusOK || len(cookies) != 1 {
		t.Fatalf("the address answers %d with %d cookies", first.Code, len(cookies))
	}
	if c := cookies[0]; !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != g.path {
		t.Errorf("the cookie is too open: %v", c)
	}
	if second := ask(g, "GET", address); second.Code != http.StatusForbidden || len(second.Result().Cookies()) > 0 {
		t.Errorf("the address works twice: %d", second.Code)
	}
}

// TestOthersStayOut: nobody gets in but the browser with the cookie, from a page of this server.
func TestOthersStayOut(t *testing.T) {
	g := newGuard("7000", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	cookie := cookieName + "=" + g.cookie
	for name, c := range map[string]struct {
		method, target string
		headers        []string
		want           int
	}{
		"the browser":                   {"GET", g.path, []string{"Cookie", cookie}, http.StatusNoContent},
		"its form":                      {"POST", g.path, []string{"Cookie", cookie, "Sec-Fetch-Site", "same-origin"}, http.StatusNoContent},
		"no cookie":                     {"GET", g.path, nil, http.StatusForbidden},
		"another cookie":                {"GET", g.path, []string{"Cookie", cookieName + "=x"}, http.StatusForbidden},
		"a wrong token":                 {"GET", g.path + "?token=x", nil, http.StatusForbidden},
		"another path":                  {"GET", "/", []string{"Cookie", cookie}, http.StatusNotFound},
		"a name that points here":       {"GET", g.path, []string{"Cookie", cookie, "Host", "evil.example:7000"}, http.StatusMisdirectedRequest},
		"a form of another site":        {"POST", g.path, []string{"Cookie", cookie, "Sec-Fetch-Site", "cross-site"}, http.StatusForbidden},
		"a form of another port":        {"POST", g.path, []string{"Cookie", cookie, "Sec-Fetch-Site", "same-site"}, http.StatusForbidden},
		"the same, from an old browser": {"POST", g.path, []string{"Cookie", cookie, "Origin", "http://127.0.0.1:9000"}, http.StatusForbidden},
	} {
		w := ask(g, c.method, c.target, c.headers...)
		if w.Code != c.want {
			t.Errorf("%s: %d, not %d", name, w.Code, c.want)
		}
		if policy := w.Header().Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: the content policy is %q", name, policy)
		}
	}
}

// TestIdle: a page that is left open asks on by itself, which does not keep the server up.
func TestIdle(t *testing.T) {
	g := newGuard("7000", http.NotFoundHandler())
	g.last.Store(time.Now().Add(-time.Hour).UnixNano())
	ask(g, "GET", g.path+livePrefix+"nodes", "Cookie", cookieName+"="+g.cookie)
	if g.idle() < time.Hour {
		t.Error("a page that is left open counts as used")
	}
	ask(g, "GET", g.path, "Cookie", cookieName+"="+g.cookie)
	if g.idle() > time.Minute {
		t.Error("a click does not count")
	}
}
