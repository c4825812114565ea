package broker

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
)

func TestWebSocketHandshake(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}, Upstream: s.upstream})
	if err != nil {
		t.Fatal(err)
	}
	lines := make(reportedLines, 100)
	through := proxyClient(t, tunnels, s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels, Failed: lines.add}), "KEY")
	// open returns the subprotocol that the program gets if the service responds with this status and choice.
	open := func(t *testing.T, header http.Header, status int, choice ...string) string {
		t.Helper()
		s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["Connection"], w.Header()["Upgrade"] = []string{"Upgrade"}, []string{"websocket"}
			w.Header()[wire.SubprotocolHeader] = choice
			w.WriteHeader(status)
		})
		r := request(t, "GET", "https://api.openai.com/v1/realtime", "")
		r.Header = header
		r.Header["Connection"], r.Header["Upgrade"] = []string{"Upgrade"}, []string{"websocket"}
		resp, err := through.Do(r)
		if err != nil || resp.StatusCode != status {
			t.Fatalf("%v: %v", resp, err)
		}
		_ = resp.Body.Close()
		return strings.Join(resp.Header.Values(wire.SubprotocolHeader), ",")
	}

	t.Run("a key in a subprotocol", func(t *testing.T) {
		for _, c := range []struct {
			offered, choice []string
			want            string
		}{
			{offered: []string{"token, " + placeholder}, want: "token"},
			{offered: []string{placeholder + ",, token"}, want: "token"},
			{offered: []string{"openai-insecure-api-key." + placeholder, "realtime, v2"}, want: "realtime"},
			{offered: []string{"key." + placeholder}, want: "key." + placeholder},
			{offered: []string{"token, " + placeholder}, choice: []string{realKey}, want: "token"},
		} {
			if got := open(t, http.Header{wire.SubprotocolHeader: c.offered}, http.StatusSwitchingProtocols, c.choice...); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
			if seen := s.services.take()[0]; seen.Header.Get("Authorization") != "Bearer "+realKey || strings.Contains(fmt.Sprint(seen), placeholder) {
				t.Errorf("%+v: the service got %v", c, seen)
			}
		}
		if got := open(t, http.Header{wire.SubprotocolHeader: {"token, " + placeholder}}, http.StatusUnauthorized); got != "" {
			t.Errorf("a refusal names %q", got)
		}
	})
	t.Run("a project beside the key", func(t *testing.T) {
		const key = "realtime, openai-insecure-api-key." + placeholder
		for offered, want := range map[string]string{
			key + ", openai-organization.org-1, openai-project.proj_2": "[org-1] [proj_2]",
			key + ", openai-project." + placeholder:                    "[] []",
			key:                                                        "[] []",
		} {
			s.services.take()
			if got := open(t, http.Header{wire.SubprotocolHeader: {offered}}, http.StatusSwitchingProtocols); got != "realtime" {
				t.Errorf("%s: the program got %q", offered, got)
			}
			seen := s.services.take()[0].Header
			if got := fmt.Sprint(seen.Values("OpenAI-Organization"), seen.Values("OpenAI-Project")); got != want {
				t.Errorf("%s: the service got %s", offered, got)
			}
		}
	})
	t.Run("the service chooses from a list without a key", func(t *testing.T) {
		if got := open(t, http.Header{wire.SubprotocolHeader: {"v1, v2"}, "Authorization": {placeholder}}, http.StatusSwitchingProtocols, "v2"); got != "v2" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("no placeholder", func(t *testing.T) {
		open(t, http.Header{}, http.StatusUnauthorized)
		if len(lines) > 0 {
			t.Fatal(<-lines)
		}
		for _, c := range []struct{ header, want string }{
			{"Authorization", "api.openai.com got a credential"},
			{"Accept", "a WebSocket to api.openai.com opened without a placeholder"},
		} {
			for range 2 {
				open(t, http.Header{c.header: {"own"}}, http.StatusSwitchingProtocols)
			}
			if len(lines) != 1 {
				t.Fatalf("%s: %d lines", c.header, len(lines))
			}
			if line := <-lines; !strings.HasPrefix(line, c.want) {
				t.Error(line)
			}
		}
	})
}
