//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// testTypeScript runs each TypeScript example of docs/recipes.md with the command in its first line.
func (p *project) testTypeScript(t *testing.T) {
	page, err := os.ReadFile("../../docs/recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"openai.ts": "hello", "anthropic.ts": "hello", "vercel.ts": "hello\nhello", "octokit.ts": "ann",
		"database.ts": "connecting to db.example",
	}
	examples := regexp.MustCompile("(?s)```[jt]s\n// (.*?)\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(examples) != len(want) {
		t.Fatalf("the page has %d examples, want %d", len(examples), len(want))
	}
	for _, example := range examples {
		command, source := example[1], example[2]
		file := regexp.MustCompile(`\w+\.[jt]s`).FindString(command)
		if file == "octokit.ts" { // it needs a project's default mode, which p.prints turns off
			command = "hexrd run --proxy=only -- node " + file
		}
		write(t, filepath.Join(p.dir, file), source)
		t.Run(file, func(t *testing.T) { p.prints(t, command, want[file]) })
	}
	p.prints(t, "cp octokit.ts agent.js; hexrd run --proxy -- '"+p.tools+"/node20/bin/node' agent.js", "ann")
}
