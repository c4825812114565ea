package broker

import (
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Preset is a well-known service: where its key may go, and which variables its programs read.
type Preset struct {
	Name    string
	KeyVars []string
	// BaseVars have the base URL: that of the first target with BasePath behind the host. None: its
	// programs read no such variable, and need `hexrd run --proxy`.
	BaseVars []string
	BasePath string
	Targets  []*hexrv1.Target
}

func bearer(host, prefix string) *hexrv1.Target {
	return &hexrv1.Target{Host: host, Prefix: prefix, Place: hexrv1.Place_BEARER}
}

func inHeader(name, host, prefix string) *hexrv1.Target {
	return &hexrv1.Target{Host: host, Prefix: prefix, Place: hexrv1.Place_HEADER, Name: name}
}

func basic(user, host string) *hexrv1.Target {
	return &hexrv1.Target{Host: host, Place: hexrv1.Place_BASIC, Name: user}
}

// Presets are all of them, by name. GROQ_API_BASE is left out, since LiteLLM and LangChain expect different paths in it.
var Presets = []Preset{
	{"anthropic", []string{"ANTHROPIC_API_KEY"}, []string{"ANTHROPIC_BASE_URL", "ANTHROPIC_API_URL"}, "", []*hexrv1.Target{inHeader("x-api-key", "api.anthropic.com", "/v1")}},
	{"brave", []string{"BRAVE_API_KEY"}, nil, "", []*hexrv1.Target{inHeader("X-Subscription-Token", "api.search.brave.com", "/res")}},
	{"gemini", []string{"GEMINI_API_KEY"}, []string{"GOOGLE_GEMINI_BASE_URL"}, "", []*hexrv1.Target{inHeader("x-goog-api-key", "generativelanguage.googleapis.com", "")}},
	{"github", []string{"GITHUB_TOKEN", "GH_TOKEN"}, nil, "", []*hexrv1.Target{bearer("api.github.com", ""), basic("x-access-token", "github.com")}},
	{"gitlab", []string{"GITLAB_TOKEN"}, nil, "", []*hexrv1.Target{inHeader("PRIVATE-TOKEN", "gitlab.com", "/api/v4")}},
	{"groq", []string{"GROQ_API_KEY"}, []string{"GROQ_BASE_URL"}, "", []*hexrv1.Target{bearer("api.groq.com", "")}},
	{"huggingface", []string{"HF_TOKEN"}, nil, "", []*hexrv1.Target{bearer("huggingface.co", ""), bearer("router.huggingface.co", "")}},
	{"linear", []string{"LINEAR_API_KEY"}, nil, "", []*hexrv1.Target{inHeader("Authorization", "api.linear.app", "/graphql")}},
	{"mistral", []string{"MISTRAL_API_KEY"}, nil, "", []*hexrv1.Target{bearer("api.mistral.ai", "/v1")}},
	{"notion", []string{"NOTION_TOKEN"}, nil, "", []*hexrv1.Target{bearer("api.notion.com", "/v1")}},
	{"openai", []string{"OPENAI_API_KEY"}, []string{"OPENAI_BASE_URL", "OPENAI_API_BASE"}, "/v1", []*hexrv1.Target{bearer("api.openai.com", "/v1")}},
	{"openrouter", []string{"OPENROUTER_API_KEY"}, nil, "", []*hexrv1.Target{bearer("openrouter.ai", "/api/v1")}},
	{"slack", []string{"SLACK_BOT_TOKEN"}, nil, "", []*hexrv1.Target{bearer("slack.com", "/api")}},
	{"stripe", []string{"STRIPE_API_KEY"}, nil, "", []*hexrv1.Target{bearer("api.stripe.com", "/v1")}},
	{"tavily", []string{"TAVILY_API_KEY"}, nil, "", []*hexrv1.Target{bearer("api.tavily.com", "")}},
}

// FindPreset returns the preset of a name.
func FindPreset(name string) (Preset, bool) {
	i := slices.IndexFunc(Presets, func(p Preset) bool { return p.Name == name })
	if i < 0 {
		return Preset{}, false
	}
	return Presets[i], true
}

// PresetOf returns the preset whose key a variable holds.
func PresetOf(variable string) (Preset, bool) {
	i := slices.IndexFunc(Presets, func(p Preset) bool { return slices.Contains(p.KeyVars, variable) })
	if i < 0 {
		return Preset{}, false
	}
	return Presets[i], true
}

// Binding is what a put says for the service.
func (p Preset) Binding() *hexrv1.Binding {
	return &hexrv1.Binding{Service: p.Name, Targets: p.Targets}
}

// Variables are those of a program that has the secret at path, and a front at a base URL.
func (p Preset) Variables(base, path string) map[string]string {
	vars := map[string]string{}
	for _, name := range p.KeyVars {
		vars[name] = Placeholder(path)
	}
	for _, name := range p.BaseVars {
		vars[name] = base + "/" + p.Targets[0].GetHost() + p.BasePath
	}
	return vars
}
