package hide

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/hexrdev/hexrd/internal/tap"
)

// edgeCookie matches the cookies that CDNs and load balancers add to any API's responses. Many clients never send them back.
var edgeCookie = regexp.MustCompile(`^(` + strings.Join([]string{
	`__cf\w+|_cfuvid`, // Cloudflare
	`AWS[AE]LB.*`,     // AWS
	`GCI?LB|GAESA`,    // Google Cloud
	`(ARR|ApplicationGateway)Affinity\w*|ASLBSA\w*|TiPMix|x-ms-routing-name`, // Azure
	`ak_bmsc|bm_\w+|_abck|aka(cd|alb)_.+`,                                    // Akamai
	`(visid_incap|incap_ses|nlbi)_\w+`,                                       // Imperva
	`BIGipServer.+|TS01[0-9a-f]+`,                                            // F5
	`__[sd]dcfduid`,                                                          // Discord
	`INGRESSCOOKIE|SERVERID|heroku-session-affinity`,
}, "|") + `)$`)

// sessionCookies returns the names of a request's cookies that the service may need. Unlike Request.Cookies, it skips no malformed one.
func sessionCookies(h http.Header) (names []string) {
	for cookie := range strings.SplitSeq(strings.Join(h.Values("Cookie"), ";"), ";") {
		if name := cookieName(cookie); name != "" && !edgeCookie.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}

func cookieName(text string) string {
	name, _, _ := strings.Cut(text, "=")
	return strings.TrimSpace(name)
}

// lostCookie is one that the broker would remove from a response.
type lostCookie struct{ name, domain string }

// loseCookie notes a Set-Cookie header. Its loss matters only if the program sends the cookie back.
func (c *call) loseCookie(header string) {
	lost := lostCookie{cookieName(header), hostOf(c.watched.Service)}
	if parsed, err := http.ParseSetCookie(header); err == nil && parsed.Domain != "" {
		lost.domain = strings.ToLower(strings.TrimPrefix(parsed.Domain, "."))
	}
	c.cookies = noted(c.cookies, lost)
}

// noteCookies finds the keys that were exchanged for a request's cookies. The request itself need not have a key.
func (o *observer) noteCookies(r tap.Request) {
	for _, name := range sessionCookies(r.Header) {
		for _, uses := range o.uses {
			for _, u := range uses {
				u.noteReturned(name, hostOf(r.Service))
			}
		}
	}
}

func (u *use) noteReturned(name, host string) {
	for _, lost := range u.cookies {
		if lost.name == name && strings.HasSuffix("."+host, "."+lost.domain) {
			u.block("answers it with a cookie that the program sends back, and the broker would drop that")
		}
	}
}

func hostOf(service string) string {
	host, _, _ := strings.Cut(service, ":")
	return host
}
