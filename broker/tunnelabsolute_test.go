package broker

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
)

func TestProxyRequestWithoutConnect(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	tunnels, err := NewSandboxTunnels([]string{"api.openai.com:443"}, []string{"api.other.com:443"}, s.upstream, nil)
	if err != nil {
		t.Fatal(err)
	}
	front := s.startFront(t, agentPath, FrontConfig{Key: "KEY", Tunnels: tunnels})
	post := func(url, password string) reply {
		r := request(t, "POST", front, "{}")
		r.URL.Opaque = url
		r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("hexrd:"+password)))
		return send(t, r)
	}
	for host, key := range map[string]string{"api.openai.com": realKey, "api.openai.com:443": realKey, "api.other.com": placeholder} {
		got, seen := post("https://"+host+"/v1/a%20b?c=d", "KEY"), s.services.take()
		if got.status != http.StatusOK || strings.Contains(got.body, realKey) || len(seen) != 1 {
			t.Fatalf("%s: %d %s", host, got.status, got.body)
		}
		if h := seen[0].Header; seen[0].URI != "/v1/a%20b?c=d" || h.Get("Authorization") != "Bearer "+key || h.Get("Proxy-Authorization") != "" {
			t.Errorf("%s got %v", host, seen)
		}
	}
	if got := post("https://api.openai.com/v1/chat", "wrong"); got.status != http.StatusProxyAuthRequired {
		t.Errorf("with a wrong password: %d", got.status)
	}
	s.refused(t, "a path outside the binding", post("https://api.openai.com/v2", "KEY"), "UNBOUND")
	s.refused(t, "a host out of reach", post("https://api.anthropic.com/v1", "KEY"), "OTHER_HOST")
}
