package broker

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
)

// The client trusts only the service's own certificate, so a request succeeds only in a tunnel that the front does not decrypt.
func TestSameUserNeedsNoPassword(t *testing.T) {
	t.Parallel()
	const bound, other, browser = "api.openai.com:443", "api.other.com:443", "Mozilla/5.0"
	const challenged, refused = "Proxy Authentication Required", "Forbidden"
	const notReached = "the sandbox allows only requests with a placeholder, to the host of its key: " +
		"to allow this one, the user can run `hexrd project allow --reach " + bound + "` outside"
	services := startServices(t, "api.openai.com", "api.other.com")
	for name, c := range map[string]struct {
		deny, sandbox   bool
		to, agent, want string
		login           *url.Userinfo
	}{
		"another host":         {to: other},
		"a wrong password":     {to: other, login: url.UserPassword("hexrd", "old"), want: challenged},
		"a bound host":         {to: bound, want: challenged},
		"a browser there":      {to: bound, agent: browser},
		"others denied":        {deny: true, to: other, agent: browser, want: refused},
		"bound, others denied": {deny: true, to: bound, agent: browser, want: refused},
		"in reach":             {sandbox: true, to: other, agent: browser},
		"bound, out of reach":  {sandbox: true, to: bound, agent: browser, want: refused + ": " + notReached},
	} {
		tunnels, err := front.NewTunnels(front.TunnelsConfig{
			Services: []string{bound}, Upstream: services.upstream(), DenyOthers: c.deny, Sandbox: c.sandbox,
		})
		if err != nil {
			t.Fatal(err)
		}
		tunnels.SameUser, tunnels.Reaches = true, func(service string) bool { return service == other }
		front := httptest.NewServer(front.New(front.Config{Key: "KEY", Tunnels: tunnels}))
		t.Cleanup(front.Close)
		transport := &http.Transport{
			Proxy: http.ProxyURL(&url.URL{User: c.login, Host: front.Listener.Addr().String()}), DisableKeepAlives: true,
			ProxyConnectHeader: http.Header{"User-Agent": {c.agent}}, TLSClientConfig: &tls.Config{RootCAs: services.roots},
		}
		resp, err := transport.RoundTrip(request(t, "GET", "https://"+c.to+"/v1/models", ""))
		if err != nil {
			if err.Error() != c.want {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		_ = resp.Body.Close()
		if seen := services.take(); c.want != "" || len(seen) != 1 || !strings.HasSuffix(seen[0].Header.Get("Authorization"), placeholder) {
			t.Errorf("%s: the service got %v", name, seen)
		}
	}
}
