package broker

import (
	"net/http"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
)

func TestAProgramsOwnCredentialPassesAndIsReportedOnce(t *testing.T) {
	t.Parallel()
	const host, own = "api.openai.com", "the-programs-copy"
	s := newStage(t)
	rules := map[string]front.URLRule{"A_KEY": {Targets: []*hexrv1.Target{
		{Host: host, Place: hexrv1.Place_HEADER, Name: "x-acme"},
		{Host: host, Place: hexrv1.Place_QUERY, Name: "appid"},
		{Host: host, Place: hexrv1.Place_PATH, Prefix: "/file", Before: "bot"},
		{Host: "other.test", Place: hexrv1.Place_QUERY, Name: "q"},
	}}}
	for _, c := range []struct {
		path, header string
		lines        int
	}{
		{"/v1", "Authorization", 1},
		{"/v1", "X-Acme", 1},
		{"/v1?appid=" + own, "Accept", 1},
		{"/file/bot" + own + "/1", "Accept", 1},
		{"/file/bots?appid=&q=tides", "Cookie", 0},
	} {
		tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{host + ":443"}, Upstream: s.upstream})
		if err != nil {
			t.Fatal(err)
		}
		lines := make(reportedLines, 100)
		through := proxyClient(t, tunnels, s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels, URLRules: rules, Failed: lines.add}), "KEY")
		if got := sendBy(t, through, request(t, "GET", "https://"+host+"/v1", "")); got.status != http.StatusOK || len(lines) > 0 {
			t.Fatalf("a placeholder got %d, and caused %d lines", got.status, len(lines))
		}
		s.services.take()
		for range 2 {
			r := request(t, "GET", "https://"+host+c.path, "")
			r.Header = http.Header{c.header: {own}}
			sendBy(t, through, r)
		}
		if seen := s.services.take(); len(seen) != 2 || seen[0].Header.Get(c.header) != own || len(lines) != c.lines {
			t.Fatalf("%+v: %d lines, and the service got %v", c, len(lines), seen)
		}
		for range c.lines {
			if line := <-lines; !strings.HasPrefix(line, host+" got a credential") || strings.Contains(line, own) {
				t.Error(line)
			}
		}
	}
}
