package program

import (
	"strings"
	"testing"
)

func TestProgramName(t *testing.T) {
	for command, want := range map[string]string{
		"/usr/local/bin/gemini -p hi":      "gemini",
		"npx -y @google/gemini-cli@latest": "gemini-cli",
		"env A=/b pnpm dlx @openai/codex":  "codex",
		"python agent.py --model gemini":   "python",
		"npm run gemini":                   "run",
		"uv run --frozen crewai run":       "crewai",
		"env":                              "",
	} {
		if got := Name(strings.Fields(command)); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}
