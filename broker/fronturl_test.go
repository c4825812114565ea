package broker

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestRedirectNeedsTheLead(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const host, random = "api.other.com", "0123456789abcdef0123456789abcdef"
	s := newStage(t)
	bindings := map[string]*hexrv1.Binding{
		"BOT":   {Lead: "42:" + random, Targets: []*hexrv1.Target{inSegment("", "bot")}},
		"HOOK":  {Lead: "https://" + host + "/hooks/" + random, Targets: []*hexrv1.Target{inSegment("/hooks", "")}},
		"CHAT":  {Lead: "xoxb-" + random, Targets: []*hexrv1.Target{bearer(host, "")}},
		"BASIC": {Lead: random, Targets: []*hexrv1.Target{basic("u")}},
		"OLD":   {Targets: []*hexrv1.Target{bearer(host, "")}},
	}
	rules := map[string]front.URLRule{}
	for path, b := range bindings {
		s.put(t, path, otherKey, b)
		rules[path] = front.URLRule{Targets: b.GetTargets(), Lead: b.GetLead()}
	}
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{host + ":443"}, DenyOthers: true})
	if err != nil {
		t.Fatal(err)
	}
	address := s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels, URLRules: rules})
	fetcher := proxyClient(t, tunnels, address, "KEY")
	direct := &http.Transport{DisableKeepAlives: true}
	fetcher.Transport.(*http.Transport).RegisterProtocol("http", direct)
	follow := func(from, to string) reply {
		page := httptest.NewServer(http.RedirectHandler("https://"+to, http.StatusFound))
		defer page.Close()
		return sendBy(t, fetcher, bare(t, page.URL+from))
	}

	for _, to := range []string{
		host + "/bothexr~BOT/getMe", host + "/bot42:hexr%7EBOT/getMe", host + "/bot42:f" + random[1:] + "hexr~BOT/getMe",
		host + "/bothexr~BOT/getMe?x=hexr~BOT", host + "/hooks/hexr~HOOK", host + "/?x=xoxb-hexr~CHAT", host + "/?%68exr~CHAT",
		host + "/?x=hexr~OLD", host + "/?x=hexr~BASIC", "u:hexr~CHAT@" + host, "hexr~BOT@" + host + "/bothexr~BOT/getMe",
	} {
		got := follow("/", to)
		if s.refused(t, to, got, "NO_LEAD"); strings.Contains(got.body, random) {
			t.Errorf("%s: the refusal reveals the lead", to)
		}
	}
	s.refused(t, "in Referer", follow("/hexr~CHAT", host), "NO_LEAD")
	for _, name := range []string{"CHAT~", "~CHAT", ".~CHAT", "CHAT~~", "CHAT~~x", "chat", "CHAT&y=hexr~OLD"} {
		if got := follow("/", host+"/?x=hexr~"+name); len(s.services.take()) > 0 {
			t.Errorf("the spelling %s gives %v", name, got)
		}
	}

	for _, to := range []string{
		host + "/bot42:" + random + "hexr~BOT/send?text=hexr~BOT", host + "/bot42%3A" + random + "hexr%7EBOT/getMe",
		host + "/hooks/" + random + "hexr~HOOK", host + "/?x=xoxb-" + random + "hexr%7ECHAT", "u:xoxb-" + random + "hexr~CHAT@" + host,
		"u:hexr~BASIC@" + host,
	} {
		s.served(t, to, follow("/", to))
	}
	inHeader := bare(t, "https://"+host)
	inHeader.Header.Set("Authorization", "Bearer hexr~CHAT")
	s.served(t, "in a header", sendBy(t, fetcher, inHeader))
	s.served(t, "at a base URL", send(t, bare(t, address+"/KEY/"+host+"/bothexr~BOT/getMe")))
}

// served wants that one request reached a service.
func (s *stage) served(t *testing.T, what string, got reply) {
	t.Helper()
	if seen := s.services.take(); got.status != http.StatusOK || len(seen) != 1 {
		t.Errorf("%s: %v; the service got %v", what, got, seen)
	}
}
