package presets

import (
	"strings"
	"testing"
)

func TestOtherServer(t *testing.T) {
	check := func(key, name, value string, want bool) {
		t.Helper()
		s, _ := Of(key)
		getenv := func(asked string) string { return map[string]string{name: value}[asked] }
		if err := Misdirected(s.Binding(), getenv); (err != nil) != want {
			t.Errorf("%s beside %s=%s: %v", key, name, value, err)
		}
	}
	for key, names := range map[string]string{ // as the services' own clients, LiteLLM, LangChain and semantic-release read them
		"GITLAB_PRIVATE_TOKEN":     "GITLAB_URL GITLAB_HOST GL_HOST GL_URL CI_SERVER_URL",
		"GITHUB_PAT":               "GH_HOST GITHUB_API_URL GITHUB_SERVER_URL",
		"HUGGINGFACEHUB_API_TOKEN": "HF_ENDPOINT HF_INFERENCE_ENDPOINT HUGGINGFACE_API_BASE",
		"COHERE_API_KEY":           "CO_API_URL COHERE_API_BASE",
		"TOGETHER_API_KEY":         "TOGETHER_API_BASE_URL TOGETHER_AI_API_BASE",
		"CLAUDE_API_KEY":           "ANTHROPIC_API_BASE",
		"FAL_KEY":                  "FAL_RUN_HOST",
	} {
		for name := range strings.FieldsSeq(names) {
			for _, value := range []string{"https://acme.example", "acme.example:8443", "http://10.0.0.1", "git", "https://gitlab.com@acme.example", "https://a:%@b"} {
				check(key, name, value, true)
			}
		}
	}
	for _, value := range []string{"", "gitlab.com", "https://www.GitLab.com:443/acme", "/api/v4"} {
		check("GITLAB_TOKEN", "GITLAB_URL", value, false)
	}
	check("SLACK_TOKEN", "SLACK_URL", "https://acme.slack.com", false)
	for _, s := range All {
		name := strings.ToUpper(strings.ReplaceAll(s.Name, "-", "_")) + "_API_BASE"
		check(s.Keys[0], name, "https://acme.example", true)
		check(s.Keys[0], name, "https://"+s.Targets[0].GetHost(), false)
	}
}

func TestRegionThatAnOlderBindingLacks(t *testing.T) {
	s, _ := Of("MOONSHOT_API_KEY")
	getenv := func(name string) string {
		return map[string]string{"MOONSHOT_API_BASE": "https://api.moonshot.cn/v1"}[name]
	}
	b := s.Binding()
	if err := Misdirected(b, getenv); err != nil {
		t.Error(err)
	}
	b.Targets = b.Targets[:1]
	if err := Misdirected(b, getenv); err == nil || !strings.Contains(err.Error(), "--broker moonshot") {
		t.Errorf("got %v, want the advice to put the key again", err)
	}
}

func TestBaseURLInARegion(t *testing.T) {
	s, _ := Of("OPENAI_API_KEY")
	older := s.Binding()
	older.Targets = older.Targets[:1]
	at := func(url string) func(string) string {
		return func(name string) string { return map[string]string{"OPENAI_BASE_URL": url}[name] }
	}
	eu := at("https://eu.api.openai.com/v1")
	if err := Misdirected(s.Binding(), eu); err != nil {
		t.Error(err)
	}
	if err := Misdirected(older, eu); err == nil || !strings.Contains(err.Error(), "--broker openai") {
		t.Errorf("got %v, want the advice to put the key again", err)
	}
	if err := Misdirected(s.Binding(), at("https://eu.api.openai.com.example/v1")); err == nil {
		t.Error("another server counts as a region")
	}
	if s.InRegion(older, eu).OwnBase(eu) == "" {
		t.Error("the base URL leads to a region that the binding lacks")
	}
}
