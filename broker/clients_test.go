package broker

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/url"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestClientRequests sends what client libraries send. test/clients runs the libraries themselves.
func TestClientRequests(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := newStage(t)
	for name, test := range map[string]func(*testing.T, *stage){
		"ranges": testRanges, "paths": testPaths, "unbound": testUnbound, "default key": testDefaultKey, "with tunnels": testWithTunnels,
		"OAuth token": testOAuthToken,
	} {
		t.Run(name, func(t *testing.T) {
			s.services.take()
			test(t, s)
		})
	}
}

func testPaths(t *testing.T, s *stage) {
	anthropic, _ := presets.FindPublic("anthropic")
	s.put(t, "anthropic", realKey, anthropic.Binding())
	for sent, want := range map[string]string{
		"/v1/messages": "/v1/messages", "/messages?beta=true": "/v1/messages?beta=true", "/v1/files/main%2Epy": "/v1/files/main%2Epy",
		"/messages/%2E%2E/%2E%2E/admin": "", "/admin": "",
	} {
		r := request(t, "POST", s.base+"/api.anthropic.com"+sent, "")
		r.Header.Set("Authorization", wire.Placeholder("anthropic"))
		if got := send(t, r); want == "" {
			s.refused(t, sent, got, "UNBOUND")
		} else if seen := s.services.take(); len(seen) != 1 || seen[0].URI != want {
			t.Errorf("%s arrived as %v: %s", sent, seen, got.body)
		}
	}
}

func testOAuthToken(t *testing.T, s *stage) {
	const token, key = "sk-ant-oat01-0123456789", "sk-ant-api03-0123456789"
	before := map[string]string{"Authorization": "Bearer "}
	for _, c := range []struct{ host, value, sent, want string }{
		{"api.anthropic.com", token, "Authorization", "Authorization"},
		{"api.anthropic.com", token, "X-Api-Key", "X-Api-Key"},
		{"api.anthropic.com", key, "Authorization", "X-Api-Key"},
		{"api.other.com", token, "Authorization", "X-Api-Key"},
	} {
		s.put(t, "claude", c.value, &hexrv1.Binding{Targets: []*hexrv1.Target{inHeader("x-api-key", c.host, "/v1")}})
		r := bare(t, s.base+"/"+c.host+"/v1/models")
		r.Header.Set(c.sent, before[c.sent]+wire.Placeholder("claude"))
		got := send(t, r)
		seen := s.services.take()
		if len(seen) != 1 || seen[0].Header.Get("Authorization")+seen[0].Header.Get("X-Api-Key") != before[c.want]+c.value {
			t.Errorf("%v arrived as %v: %s", c, seen, got.body)
		}
	}
}

func testUnbound(t *testing.T, s *stage) {
	const want = "DELETE https://api.openai.com/v2/x was refused: the secret's binding allows only any method under https://api.openai.com/v1."
	if got := send(t, request(t, "DELETE", s.base+"/api.openai.com/v2/x?private=1", "")); !strings.Contains(got.body, want) {
		t.Error(got.body)
	}
	s.put(t, "plain", realKey, nil)
	r := request(t, "GET", s.base+"/api.openai.com/v1", "")
	r.Header.Set("Authorization", wire.Placeholder("plain"))
	if got := send(t, r); !strings.Contains(got.body, "has no binding") {
		t.Error(got.body)
	}
}

func testDefaultKey(t *testing.T, s *stage) {
	r := request(t, "GET", s.base+"/"+placeholder+"/api.openai.com/v1/models", "")
	r.Header = http.Header{"X-Goog-Api-Key": {"for-maps"}}
	got := send(t, r)
	if seen := s.services.take(); len(seen) != 1 || seen[0].Header.Get("Authorization") != "Bearer "+realKey || strings.Contains(got.body, "for-maps") {
		t.Errorf("the service got %v: %s", seen, got.body)
	}
	r.Header.Set("X-Goog-Api-Key", wire.Placeholder("api-keys/other"))
	s.refused(t, "the request's own placeholder", send(t, r), "UNBOUND")
}

// testWithTunnels checks that the front accepts TLS at its base URL, and asks git for credentials itself.
func testWithTunnels(t *testing.T, s *stage) {
	service := strings.Replace(s.services.address, "127.0.0.1", "localhost", 1)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{service}})
	if err != nil {
		t.Fatal(err)
	}
	address := strings.TrimPrefix(s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels}), "http://")
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}}
	transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(tunnels.Certificate())
	for _, scheme := range []string{"http://", "https://"} {
		if got := sendBy(t, &http.Client{Transport: transport}, request(t, "GET", scheme+address+"/KEY/api.openai.com/v1", "")); got.status != http.StatusOK {
			t.Errorf("%s: %d %s", scheme, got.status, got.body)
		}
	}
	proxied := transport.Clone()
	proxied.Proxy = http.ProxyURL(&url.URL{Scheme: "http", User: url.UserPassword("hexrd", "KEY"), Host: address})
	r := request(t, "GET", "https://"+service+"/acme/shop.git/info/refs", "")
	r.Header = http.Header{"Hexr-Challenge": {"basic"}}
	if got := sendBy(t, &http.Client{Transport: proxied}, r); got.status != http.StatusUnauthorized || got.header.Get("WWW-Authenticate") == "" {
		t.Errorf("git's first request: %d %s", got.status, got.body)
	}
}
