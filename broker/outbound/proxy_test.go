package outbound

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/egress"
)

// behindMockProxy returns an Upstream whose proxy connects nowhere, and answers with these statuses and then 200. asked returns
// the destinations so far.
func behindMockProxy(t *testing.T, statuses ...int) (_ Upstream, asked func() string) {
	seen := make(chan string, 16)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n := len(seen); n < len(statuses) {
			w.WriteHeader(statuses[n])
		}
		seen <- r.RequestURI
	}))
	t.Cleanup(proxy.Close)
	return Upstream{Proxy: egress.Proxy{URL: proxy.URL}, Private: prefixes("192.0.2.0/24", "2001:db8::/32")}, func() string {
		var all []string
		for len(seen) > 0 {
			all = append(all, <-seen)
		}
		return strings.Join(all, " ")
	}
}

func TestProxyGetsCheckedAddresses(t *testing.T) {
	for _, c := range []struct {
		ips, asked string
		statuses   []int
		fails      bool
	}{
		{"2001:db8::1 198.51.100.1 ::ffff:192.0.2.1", "192.0.2.1:443 [2001:db8::1]:443", []int{503}, false},
		{"192.0.2.1 192.0.2.2", "192.0.2.1:443", []int{407}, true},
		{"192.0.2.1 192.0.2.2 192.0.2.3 192.0.2.4", "192.0.2.1:443 192.0.2.2:443 192.0.2.3:443", []int{403, 403, 403}, true},
		{"198.51.100.1", "", nil, true},
	} {
		u, asked := behindMockProxy(t, c.statuses...)
		var ips []netip.Addr
		for ip := range strings.FieldsSeq(c.ips) {
			ips = append(ips, netip.MustParseAddr(ip))
		}
		conn, err := u.dialFirst(t.Context(), ips, "443")
		if err == nil {
			_ = conn.Close()
		}
		if got := asked(); got != c.asked || (err != nil) != c.fails {
			t.Errorf("%s: asked for %q: %v", c.ips, got, err)
		}
	}
}

func TestProxyResolvesOnlyRemoteNames(t *testing.T) {
	u, asked := behindMockProxy(t, 403, 403)
	_, err := u.Dial(t.Context(), "tcp", "192.0.2.1:443")
	if text := ExplainUpstream(t.Context(), err).Error(); !strings.Contains(text, "403") || !strings.Contains(text, "--upstream-proxy-dns") {
		t.Error(text)
	}
	u.Proxy.DNS = true
	port := u.Proxy.URL[strings.LastIndex(u.Proxy.URL, ":"):]
	for _, host := range []string{"api.test", "198.51.100.1", "[::ffff:198.51.100.1]", "127.0.0.1", "localhost"} {
		if _, err := u.Dial(t.Context(), "tcp", host+port); errors.Is(err, ErrPrivate) == (host == "api.test") {
			t.Errorf("%s: %v", host, err)
		}
	}
	if got := asked(); got != "192.0.2.1:443 api.test"+port {
		t.Errorf("asked for %s", got)
	}
	for _, host := range []string{"127.1", "0x7f.0x1", "2130706433", "LocalHost.", "a.localhost", "localhost.localdomain", "intranet"} {
		if isRemoteName(host) {
			t.Errorf("the proxy would resolve %s", host)
		}
	}
}
