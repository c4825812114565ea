package sourcecode

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
)

var mcpVariables = map[string]string{
	"BRAVE_API_KEY": "BSAx7hexr~BRAVE_API_KEY", "GITHUB_TOKEN": "hexr~keys~github", "OPENAI_API_KEY": "hexr~OPENAI_API_KEY",
	"READABLE": "value", "DATABASE_URL": "postgres://shop:key.hexr~DATABASE_URL@127.0.0.1:5000/shop",
	"OPENAI_BASE_URL": "http://127.0.0.1:5001/key/api.openai.com/v1", "GROQ_API_KEY": "hexr~GROQ_API_KEY",
}

// mcpSources has the arguments of --only that each source needs.
var mcpSources = map[string]string{
	`env={"BRAVE_API_KEY": os.environ["BRAVE_API_KEY"]}`:                         "BRAVE_API_KEY",
	`"env": {"A": f"{a}", "BRAVE_API_KEY": os.environ.get("BRAVE_API_KEY", "")}`: "BRAVE_API_KEY",
	`env=dict(BRAVE_API_KEY=os.getenv("BRAVE_API_KEY"), OPENAI_API_KEY=key)`:     "BRAVE_API_KEY,OPENAI_API_KEY",
	`env={**get_default_environment(), "BRAVE_API_KEY": key}`:                    "BRAVE_API_KEY",
	"const serverEnv = {\n  KEY: process.env.BRAVE_API_KEY!,\n}":                 "KEY --env KEY=BRAVE_API_KEY",
	`env={"GITHUB_PAT": token}`:                                                  "GITHUB_PAT --env GITHUB_PAT=keys/github",
	`env={"GROQ_API_KEY": key, "GROQ_BASE_URL": url}`:                            "GROQ_API_KEY",

	`env={**os.environ, "BRAVE_API_KEY": key}`:            "",
	`env=dict(os.environ.copy(), BRAVE_API_KEY=key)`:      "",
	`env: {BRAVE_API_KEY, ...process.env}`:                "",
	`env={"BRAVE_API_KEY": key, "HTTPS_PROXY": proxy}`:    "",
	`env={"OPENAI_API_KEY": key, "OPENAI_BASE_URL": url}`: "",
	`env={"READABLE": a, "DATABASE_URL": b}`:              "",
	`# env={"BRAVE_API_KEY": key}`:                        "",
}

func TestMCPServers(t *testing.T) {
	t.Chdir(t.TempDir())
	for source, only := range mcpSources {
		text := []byte("import mcp\n" + source)
		if err := errors.Join(os.WriteFile("tools.py", text, 0o600), os.WriteFile("tools.ts", text, 0o600)); err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{"tools.py", "tools.ts"} {
			got := MCPServers([]string{"interpreter", file}, mcpVariables, dev.ProxyOnly, true)
			if only == "" && got != nil || only != "" && (len(got) != 1 || !strings.Contains(got[0], "--proxy=only --only "+only+" -- SERVER")) {
				t.Errorf("%s from %s: got %q, want %q", source, file, got, only)
			}
		}
	}
}

func TestSourceIncludesImportedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for file, source := range map[string]string{
		"main.py": "import tools", "tools.py": "found", "package.json": `{"scripts": {"start": "tsx main.ts"}}`,
		"main.ts": `import "./tools.js"`, "tools.ts": `import "./main"; found`,
	} {
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, command := range []string{"python main.py", "npm start"} {
		if got := sourceOf(strings.Fields(command)); strings.Count(got, "found") != 1 {
			t.Errorf("%s: got %q", command, got)
		}
	}
}

func FuzzStrandedKeys(f *testing.F) {
	for source := range mcpSources {
		f.Add("import mcp\n" + source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		for _, env := range scrubbedEnvironments(source) {
			names, _ := strandedKeys(env, hiddenPaths(mcpVariables), mcpVariables)
			for _, name := range names {
				if !strings.Contains(source, name) {
					t.Errorf("found %q in %q", name, source)
				}
			}
		}
	})
}
