package envfiles

import (
	"strings"
	"testing"
)

func TestFindLoader(t *testing.T) {
	for _, c := range []struct {
		file, text string
		isLoader   bool
	}{
		{"src/app.py", "from dotenv import load_dotenv", true},
		{"settings.py", `model_config = SettingsConfigDict(env_file=".env")`, true},
		{"index.mjs", `import "dotenv/config"`, true},
		{"package.json", `{"scripts": {"start": "node --env-file=.env index.js"}}`, true},
		{"package.json", `{"dependencies": {"next": "15"}}`, true},
		{"main.go", `import "github.com/joho/godotenv"`, true},
		{"langgraph.json", `{"env": "./.env"}`, true},
		{"bun.lock", "", true},
		{".env.test", "", true},
		{".env.local", "", false}, // it is imported
		{"app.py", "import os", false},
		{"app.py", "# no need for dotenv", false},
		{"README.md", "pip install python-dotenv", false},
		{"node_modules/a/index.js", `require("dotenv")`, false},
		{"env/lib/a.py", "import dotenv", false},
	} {
		dir := writeFiles(t, map[string]string{c.file: c.text, "env/pyvenv.cfg": ""})
		if found := FindLoader(nil, dir, []string{".env.local"}); (found == c.file) != c.isLoader {
			t.Errorf("%s with %q: found %q", c.file, c.text, found)
		}
	}
}

func TestFindLoaderInACommand(t *testing.T) {
	for command, isLoader := range map[string]bool{
		"deno run --env-file=.env main.js": true, "npx dotenvx run -- node main.js": true, "/opt/bin/bun main.js": true,
		"python bun.py": false, "python agent.py": false,
	} {
		if found := FindLoader(strings.Fields(command), t.TempDir(), nil); (found != "") != isLoader {
			t.Errorf("%s: found %q", command, found)
		}
	}
}
