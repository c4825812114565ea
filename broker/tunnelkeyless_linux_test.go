package broker

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The client trusts only the service's own certificate, so a request succeeds only in a tunnel that the front does not decrypt.
func TestSameUserNeedsNoPassword(t *testing.T) {
	t.Parallel()
	const bound, other, browser = "api.openai.com:443", "api.other.com:443", "Mozilla/5.0"
	const challenged, refused = "Proxy Authentication Required", "Forbidden"
	services := startServices(t, "api.openai.com", "api.other.com")
	for name, c := range map[string]struct {
		mode            tunnelMode
		to, agent, want string
		login           *url.Userinfo
	}{
		"another host":         {to: other},
		"a wrong password":     {to: other, login: url.UserPassword("hexrd", "old"), want: challenged},
		"a bound host":         {to: bound, want: challenged},
		"a browser there":      {to: bound, agent: browser},
		"others denied":        {mode: modeDeny, to: other, agent: browser, want: refused},
		"bound, others denied": {mode: modeDeny, to: bound, agent: browser, want: refused},
		"in reach":             {mode: modeSandbox, to: other, agent: browser},
		"bound, out of reach":  {mode: modeSandbox, to: bound, agent: browser, want: refused + ": " + strings.Replace(errNotReached.Message, "HOST[:PORT]", bound, 1)},
	} {
		tunnels, err := NewTunnels(TunnelsConfig{
			Services: []string{bound}, Upstream: services.upstream(), DenyOthers: c.mode == modeDeny, Sandbox: c.mode == modeSandbox,
		})
		if err != nil {
			t.Fatal(err)
		}
		tunnels.SameUser, tunnels.Reaches = true, func(service string) bool { return service == other }
		front := httptest.NewServer(NewFront(FrontConfig{Key: "KEY", Tunnels: tunnels}))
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

func TestSocketBelongsToOneUser(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, fromUser(r, os.Geteuid()), fromUser(r, os.Geteuid()+1))
	}))
	defer server.Close()
	if got := send(t, request(t, "GET", server.URL, "")).body; got != "true false" {
		t.Errorf("this user and another: %s", got)
	}
	table := filepath.Join(t.TempDir(), "tcp")
	if err := os.WriteFile(table, []byte("0: FRONT PEER 01 0:0 0:0 0 0\n1: PEER FRONT 05 0:0 0:0 0 0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if ownsSocket(table, 0, "PEER", "FRONT") {
		t.Error("a closed socket counts as root's")
	}
}
