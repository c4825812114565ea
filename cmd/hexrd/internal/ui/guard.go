package ui

import (
	"crypto/rand"
	"crypto/subtle"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

const (
	cookieName = "hexrd"
	tokenParam = "token"
	livePrefix = "live/" // of what pages ask for by themselves

	// contentPolicy lets a page load from this server alone, and run nothing that stands in the page itself.
	contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'self'; frame-ancestors 'none'"
)

// guard lets one browser in: the one that opens the address with the token. That works once, and the
// browser gets a cookie in its place. The path is random too, because browsers send a cookie to every
// port of a host: other servers on this machine are not asked for that path.
type guard struct {
	port   string
	path   string // begins and ends with a slash
	token  string
	cookie string
	opened atomic.Bool  // the token was used
	ended  atomic.Bool  // nobody gets in any more
	last   atomic.Int64 // when a person did something, in Unix nanoseconds
	next   http.Handler // sees paths without the random one
}

func newGuard(port string, next http.Handler) *guard {
	g := &guard{port: port, path: "/" + rand.Text() + "/", token: rand.Text(), cookie: rand.Text()}
	g.next = http.StripPrefix(strings.TrimSuffix(g.path, "/"), http.NewCrossOriginProtection().Handler(next))
	g.last.Store(time.Now().UnixNano())
	return g
}

// address is what the person opens.
func (g *guard) address() string {
	return "http://" + net.JoinHostPort("127.0.0.1", g.port) + g.path + "?" + tokenParam + "=" + g.token
}

// idle is the time since the viewer last opened or changed something. Requests that a page makes by itself do not count.
func (g *guard) idle() time.Duration { return time.Since(time.Unix(0, g.last.Load())) }

func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	switch {
	case !g.isLoopback(r.Host): // a name that an attacker points at this machine
		http.Error(w, "The console is served only on 127.0.0.1 and localhost.", http.StatusMisdirectedRequest)
	case g.ended.Load():
		http.Error(w, "This session has ended. Close this tab, and run 'hexrd ui' again.", http.StatusGone)
	case !strings.HasPrefix(r.URL.Path, g.path):
		http.NotFound(w, r)
	case g.hasCookie(r):
		if !strings.HasPrefix(r.URL.Path, g.path+livePrefix) {
			g.last.Store(time.Now().UnixNano())
		}
		if r.URL.Query().Has(tokenParam) {
			enter(w)
			return
		}
		g.next.ServeHTTP(w, r)
	case equal(r.URL.Query().Get(tokenParam), g.token) && g.opened.CompareAndSwap(false, true):
		c := http.Cookie{Name: cookieName, Value: g.cookie, Path: g.path, HttpOnly: true, SameSite: http.SameSiteStrictMode} //nolint:gosec // not Secure: Safari takes no such cookie over http, also on loopback
		http.SetCookie(w, &c)
		enter(w)
	default:
		http.Error(w, "The address that 'hexrd ui' printed works once, in one browser.\n"+
			"If you did not open it, someone else did: stop 'hexrd ui' with Ctrl-C, and restart it to get a new address.", http.StatusForbidden)
	}
}

func (g *guard) isLoopback(host string) bool {
	return host == "127.0.0.1:"+g.port || host == "localhost:"+g.port
}

func (g *guard) hasCookie(r *http.Request) bool {
	c, err := r.Cookie(cookieName)
	return err == nil && equal(c.Value, g.cookie)
}

func equal(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// enter leads to the first page. A redirect would not do: where the address was clicked on another site's
// page, browsers withhold a strict cookie until a page of this site asks.
func enter(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write([]byte(`<!doctype html><html lang="en"><meta http-equiv="refresh" content="0;url=./"><link rel="icon" href="assets/icon.svg"><title>hexrd</title><a href="./">Open hexrd</a></html>`))
}
