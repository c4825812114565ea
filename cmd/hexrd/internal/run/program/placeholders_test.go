package program

import (
	"io"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/presets"
)

// TestBaseURLKeepsItsPath: a program that calls $GROQ_BASE_URL/models reaches the same path through the broker.
func TestBaseURLKeepsItsPath(t *testing.T) {
	groq, _ := presets.Of("GROQ_API_KEY")
	for had, want := range map[string]string{
		"":                               "http://FRONT/KEY/api.groq.com",
		"https://api.groq.com/openai/v1": "http://FRONT/KEY/api.groq.com/openai/v1",
		"http://127.0.0.1:1/outer/api.groq.com/openai/":  "http://FRONT/KEY/api.groq.com/openai/",
		"https://api.groq.com.example/v1":                "", // another server: the program keeps that URL
		"https://gateway.example/to/api.groq.com/openai": "",
	} {
		p := placeholders{front: newTestFront(t, map[string]string{"GROQ_BASE_URL": had}, io.Discard)}
		p.bases = baseURLs{{"groq", "api.groq.com"}: {Key: "KEY"}}
		if got := p.presetVariables(groq, "key")["GROQ_BASE_URL"]; got != want {
			t.Errorf("%q becomes %q", had, got)
		}
	}
}

func TestAProgramThatChecksTheHostGetsTheRealURL(t *testing.T) {
	const front = "http://FRONT/KEY/api.openai.com/v1"
	openai, _ := presets.Of("OPENAI_API_KEY")
	for _, c := range []struct {
		program string
		proxy   devproject.ProxyMode
		want    string
	}{{"crewai", devproject.ProxyOn, "https://api.openai.com/v1"}, {"crewai", devproject.ProxyOff, front}, {"crewai", devproject.ProxyOnly, ""}, {"java", devproject.ProxyOn, front}} {
		p := placeholders{front: newTestFront(t, nil, io.Discard)}
		p.bases = baseURLs{{"openai", "api.openai.com"}: {Key: "KEY"}}
		p.opts.Command, p.opts.Proxy = []string{c.program}, c.proxy
		if got := p.presetVariables(openai, "key")["OPENAI_BASE_URL"]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestProductionWarnsOfNamedKeysThatNeedTheProxy(t *testing.T) {
	for _, c := range []struct {
		name         string
		named, warns bool
		proxy        devproject.ProxyMode
	}{
		{name: "TAVILY_API_KEY", named: true, warns: true},
		{name: "TAVILY_API_KEY", named: true, proxy: devproject.ProxyOn},
		{name: "TAVILY_API_KEY"},
		{name: "GROQ_API_KEY", named: true},
	} {
		service, _ := presets.Of(c.name)
		key, log := &hexrv1.SecretInfo{Path: "key", Binding: service.Binding()}, &strings.Builder{}
		secrets := agentSecrets{all: map[string]*hexrv1.SecretInfo{"key": key}, brokered: []*hexrv1.SecretInfo{key}}
		if c.named {
			secrets.chosen = map[string]string{c.name: "key"}
		}
		f := newTestFront(t, map[string]string{}, log)
		f.opts.Proxy = c.proxy
		placeholders{f, secrets}.brokerVariables()
		if strings.Contains(log.String(), "only with --proxy") != c.warns || f.opts.Proxy != c.proxy {
			t.Errorf("%+v: hexrd said %q", c, log)
		}
	}
}
