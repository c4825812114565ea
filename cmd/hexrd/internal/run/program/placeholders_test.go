package program

import (
	"io"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/presets"
)

// TestBaseURLKeepsItsPath: a program that calls $GROQ_BASE_URL/models reaches the same path through the broker.
func TestBaseURLKeepsItsPath(t *testing.T) {
	t.Setenv("GROQ_BASE_URL", "")
	groq, _ := presets.Of("GROQ_API_KEY")
	for had, want := range map[string]string{
		"":                               "FRONT/KEY/api.groq.com",
		"https://api.groq.com/openai/v1": "FRONT/KEY/api.groq.com/openai/v1",
		"http://127.0.0.1:1/outer/api.groq.com/openai/":  "FRONT/KEY/api.groq.com/openai/",
		"https://api.groq.com.example/v1":                "", // another server: the program keeps that URL
		"https://gateway.example/to/api.groq.com/openai": "",
	} {
		p := placeholders{Log: &notice.Log{Writer: io.Discard}, agentSecrets: agentSecrets{plain: map[string]string{"GROQ_BASE_URL": had}}, front: "FRONT"}
		p.bases = baseURLs{{"groq", "api.groq.com"}: {Key: "KEY"}}
		if got := p.presetVariables(groq, "key")["GROQ_BASE_URL"]; got != want {
			t.Errorf("%q becomes %q", had, got)
		}
	}
}
