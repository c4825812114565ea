//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// testTypeScript runs each example of docs/typescript.md with the command in its first line.
func (p *project) testTypeScript(t *testing.T) {
	page, err := os.ReadFile("../../docs/typescript.md")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"openai.ts": "hello", "anthropic.ts": "hello", "vercel.ts": "hello\nhello", "octokit.ts": "ann",
		"database.ts": "connecting to db.example", "proxy.js": "ann",
	}
	examples := regexp.MustCompile("(?s)```[jt]s\n// (.*?)\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(examples) != len(want) {
		t.Fatalf("the page has %d examples, want %d", len(examples), len(want))
	}
	node20 := "PATH='" + p.tools + "/node20/bin':$PATH "
	for _, example := range examples {
		command, source := example[1], example[2]
		file := regexp.MustCompile(`\w+\.[jt]s`).FindString(command)
		write(t, filepath.Join(p.dir, file), source)
		if file == "proxy.js" {
			command = "cp octokit.ts agent.js; " + node20 + command
		}
		t.Run(file, func(t *testing.T) { p.prints(t, command, want[file]) })
	}
	for path, warns := range map[string]bool{node20: true, "": false} {
		if _, log := p.shell(t, path+"hexrd run --proxy -- node -e 0"); strings.Contains(log, "ignores --proxy") != warns {
			t.Errorf("%shexrd run said %q", path, log)
		}
	}
}
