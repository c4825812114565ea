package broker

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestPresetsAdmitMCPAndGRPC(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const gemini = "generativelanguage.googleapis.com"
	hosts := []string{"mcp.stripe.com", "api.githubcopilot.com", "mcp.tavily.com", "mcp.linear.app", "api.x.ai", gemini}
	s := &stage{Cluster: testcluster.Start(t, 1), services: startServices(t, hosts...)}
	upstream := s.services.upstream()
	for _, host := range hosts {
		upstream.ConnectTo[host+":443"] = s.services.address
	}
	s.socket = s.startBroker(t, upstream)
	base := s.startFront(t, agentPath, front.Config{Key: "KEY"}) + "/KEY/"
	for _, c := range []struct{ preset, method, url, header, before string }{
		{"stripe", "POST", "mcp.stripe.com/", "Authorization", "Bearer "},
		{"github", "POST", "api.githubcopilot.com/mcp/", "Authorization", "Bearer "},
		{"github", "POST", "api.githubcopilot.com/chat/completions", "", ""},
		{"tavily", "POST", "mcp.tavily.com/mcp/?tavilyApiKey=hexr~tavily", "Authorization", "Bearer "},
		{"linear", "GET", "mcp.linear.app/mcp", "Authorization", "Bearer "},
		{"linear", "POST", "mcp.linear.app/token", "", ""},
		{"xai", "POST", "api.x.ai/xai_api.Chat/GetCompletion", "Authorization", "Bearer "},
		{"xai", "GET", "api.x.ai/xai_api.Chat/GetCompletion", "", ""},
		{"gemini", "POST", gemini + "/google.ai.generativelanguage.v1beta.GenerativeService/GenerateContent", "X-Goog-Api-Key", ""},
	} {
		preset, _ := presets.FindPublic(c.preset)
		s.put(t, c.preset, realKey, preset.Binding())
		r := request(t, c.method, base+c.url, "")
		r.Header.Set("Authorization", "Bearer "+wire.Placeholder(c.preset))
		if got := send(t, r); c.header == "" {
			s.refused(t, c.url, got, "UNBOUND")
		} else if seen := s.services.take(); len(seen) != 1 || seen[0].Header.Get(c.header) != c.before+realKey || strings.Contains(seen[0].URI, "hexr") {
			t.Errorf("%s arrived as %v: %s", c.url, seen, got.body)
		}
	}
}
