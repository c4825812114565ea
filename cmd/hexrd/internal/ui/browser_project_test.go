//go:build browser

package ui

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// services are the project's six services by host. A variable's key is secretValue followed by its name.
var services = map[string]struct{ variable, path, header, prefix string }{
	"api.openai.com":        {"OPENAI_API_KEY", "/v1/chat/completions", "Authorization", "Bearer "},
	"shop.openai.azure.com": {"AZURE_OPENAI_API_KEY", "/openai/deployments/gpt/chat/completions", "Api-Key", ""},
	"api.github.com":        {"GITHUB_TOKEN", "/graphql", "Authorization", "Bearer "},
	"api.tavily.com":        {"TAVILY_API_KEY", "/search", "Authorization", "Bearer "},
	"openrouter.ai":         {"OPENROUTER_API_KEY", "/api/v1/chat/completions", "Authorization", "Bearer "},
	"api.acme.io":           {"ACME_KEY", "/orders", "X-Key", ""},
}

// agentProgram calls a service only with a placeholder and through the proxy, so no request can leave this machine.
const agentProgram = `import os, urllib.request
assert os.environ["HTTPS_PROXY"] and "` + secretValue + `" not in str(os.environ), "the program can read a key"
def call(url, header, prefix, variable):
    request = urllib.request.Request(url, b"{}", {header: prefix + os.environ[variable]})
    print(urllib.request.urlopen(request).read().decode())
`

// project is a directory with a .env and a program, on a laptop where hexrd has never run.
type project struct {
	t   *testing.T
	dir string
	env []string
}

func newProject(t *testing.T) *project {
	hosts := slices.Sorted(maps.Keys(services))
	standIn, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s := services[r.Host]; r.Header.Get(s.header) == s.prefix+secretValue+s.variable {
			_, _ = io.WriteString(w, "the right key")
		}
	}), hosts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = standIn.Close() })
	dotenv, program := "AZURE_OPENAI_ENDPOINT=https://shop.openai.azure.com\nDATABASE_URL=postgres://shop:hunter2@db/shop\nLOG_LEVEL=debug\n", agentProgram
	dotenv += "WEATHER_API_KEY=a81f3c9d7ea81f3c9d7ea81f\n"
	var routes []string
	for _, host := range hosts {
		s := services[host]
		if s.variable == "ACME_KEY" {
			dotenv += "# hexrd: --to https://api.acme.io --header 'X-Key: {}'\n"
		}
		dotenv += s.variable + "=" + secretValue + s.variable + "\n"
		program += fmt.Sprintf("call(%q, %q, %q, %q)\n", "https://"+host+s.path, s.header, s.prefix, s.variable)
		routes = append(routes, host+":443="+standIn.Address)
	}
	home := t.TempDir()
	p := &project{t, filepath.Join(home, "shop"), []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + home, dev.DirEnv + "=" + filepath.Join(home, "dev"),
		"HEXRD_CONNECT_TO=" + strings.Join(routes, ","), "HEXRD_PRIVATE=127.0.0.1/32", "HEXRD_UPSTREAM_CA=" + filepath.Join(home, "ca.pem"),
	}}
	if err := os.Mkdir(p.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"shop/.env": dotenv, "shop/agent.py": program, "ca.pem": string(standIn.Certificate)} {
		if err := os.WriteFile(filepath.Join(home, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { _ = p.command(context.WithoutCancel(t.Context()), "dev stop").Run() })
	return p
}

func (p *project) command(ctx context.Context, args string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, testcluster.Program(p.t), strings.Fields(args)...)
	cmd.Dir, cmd.Env = p.dir, p.env
	return cmd
}

// hexrd runs a command, which must succeed, print want, and print no key.
func (p *project) hexrd(args, stdin, want string) string {
	p.t.Helper()
	cmd := p.command(p.t.Context(), args)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) || strings.Contains(string(out), secretValue) {
		p.t.Fatalf("hexrd %s: %v; want %q and no key in:\n%s", args, err, want, out)
	}
	return string(out)
}

// console starts `hexrd ui` and returns the address that it prints.
func (p *project) console() string {
	cmd := p.command(p.t.Context(), "ui")
	cmd.Stderr = p.t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = cmd.Wait() })
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if line := strings.TrimSpace(lines.Text()); strings.HasPrefix(line, "http://") {
			return line
		}
	}
	p.t.Fatal("hexrd ui printed no address")
	return ""
}

// TestInABrowserInAProject runs a developer's first six commands, and then uses the console that the last one opens.
func TestInABrowserInAProject(t *testing.T) {
	p, allRight := newProject(t), strings.Repeat("the right key\n", len(services))
	p.hexrd("run --import .env --rewrite=false -- python3 agent.py", "", allRight)
	p.hexrd("list", "", "hidden from the program")
	p.hexrd("put OPENAI_API_KEY", secretValue+"OPENAI_API_KEY", "api.openai.com")
	p.hexrd("delete TAVILY_API_KEY", "", "TAVILY_API_KEY")
	p.hexrd("put SEARCH_KEY --scope researcher", "sk-1234", "SEARCH_KEY")
	p.hexrd("audit summary", "", "OPENROUTER_API_KEY")
	b := openBrowser(t)
	b.do(chromedp.Navigate(p.console()))

	b.see("h2", "For dev/shop")
	b.see("th", "Can the agent see it?")
	for _, name := range []string{"OPENAI_API_KEY", "AZURE_OPENAI_API_KEY", "GITHUB_TOKEN", "OPENROUTER_API_KEY", "ACME_KEY"} {
		b.seeRow(name, "No, hidden from the program")
	}
	b.seeRow("TAVILY_API_KEY", "deleted")
	b.see(`tbody/tr[1][th="DATABASE_URL"]`, "Yes, secret but readable")
	b.see(`tbody/tr[2][th="WEATHER_API_KEY"]`, "hexrd hide --as dev/shop -- COMMAND")
	b.seeRow("LOG_LEVEL", "Yes, it is a setting")
	b.see(`tr[th="SEARCH_KEY"]`, "Not an HTTP key: too short")
	b.see("summary", "You are /hexr/provisioner/dev/dev")
	b.click("a", "TAVILY_API_KEY")
	b.see("h1", "TAVILY_API_KEY")
	b.click("button", "Restore")
	b.see("dd", "No, hidden from the program")
	b.seeRow("dev/shop", "used, not seen")
	b.look("project-secret")

	b.click("a", "Cluster")
	b.see("button", "Start the probe")
	b.see("summary", "You are /hexr/operator/dev")
	b.look("project-cluster")

	p.hexrd("run -- python3 agent.py", "", allRight)
	if p.command(t.Context(), "get OPENAI_API_KEY").Run() == nil {
		t.Error("the agent can read a hidden key")
	}
	b.click("a", "Activity")
	b.seeRow("OPENAI_API_KEY", "refused: brokered")
	b.seeRow("TAVILY_API_KEY", "undelete")
	b.seeRow("provisioner dev/dev", "undelete")
	b.seeRow("DATABASE_URL", "seen")
	for host, s := range services {
		b.seeRow(s.variable, "used, not seen")
		b.seeRow(s.variable, host)
	}
	if read[bool](b, `/audit\.tail|request\.list/.test(document.body.textContent)`) {
		t.Error("Activity shows the console's own calls")
	}
	b.look("project-activity")
	b.click("label", "All projects")
	b.see("td", "settings.set")
	b.click("label", "own calls")
	b.see("td", "request.list")

	b.click("a", "Secrets")
	b.see("h2", "For dev/shop")
	b.click("a", "DATABASE_URL")
	b.see("p", "still has a value for this name in .env: line 2")
	b.click("summary", "Rotate")
	b.typeInto("#value", "postgres://shop:rotated@db/shop")
	b.click("button", "Rotate to this value")
	b.see("p", "Rotated.")
	p.hexrd("run -- printenv DATABASE_URL", "", "shop:rotated@")
	p.hexrd("run --import .env --replace -- printenv DATABASE_URL", "", "shop:hunter2@")
	if rows := p.hexrd("dev exec "+devAuditor+" -- "+testcluster.Program(t)+" audit query --operation put", "", "ACME_KEY"); strings.Contains(rows, probeAgent) {
		t.Errorf("the probe ran without a click:\n%s", rows)
	}
}

// TestInABrowserWithRewrittenFiles follows an import without flags. The program must get what the console says.
func TestInABrowserWithRewrittenFiles(t *testing.T) {
	p := newProject(t)
	p.hexrd("run --import .env -- python3 agent.py", "", "the right key")
	p.hexrd("put LOG_LEVEL", "debug", "LOG_LEVEL")
	b := openBrowser(t)
	b.do(chromedp.Navigate(p.console()))
	b.see("h2", "In the project's files")
	b.seeRow("DATABASE_URL", ".env: line 2")
	b.see(`tr[th="WEATHER_API_KEY"]`, "hexrd hide --as dev/shop -- COMMAND")
	b.lacks(`[aria-label^=Variables] :is(a, button)`)
	b.click("a", "LOG_LEVEL")
	b.see("p", "LOG_LEVEL has its value in .env: line 3")
	b.lacks("#value")
	b.click("summary", "Delete the stored copy")
	b.click("button", "Delete LOG_LEVEL")
	b.see("p", "The program can still get the value in .env: line 3")
	b.lacks("main button")
	p.hexrd("destroy LOG_LEVEL --all", "", "LOG_LEVEL")

	b.click("a", "Secrets")
	b.see("h2", "For dev/shop")
	b.look("project")
	b.click("summary", "New secret")
	b.typeInto("#path", "WEATHER_API_KEY")
	b.typeInto("#value", secretValue)
	b.click("button", "Store")
	b.see(`p[@class="mistake"]`, "Path: WEATHER_API_KEY has its value in .env: line 4")
	p.hexrd("run -- printenv WEATHER_API_KEY", "", "a81f3c9d7e")

	// A known key is hidden, as by `hexrd put`, whichever of the project's identities stores it.
	for choice, name := range map[string]string{"": "ANTHROPIC_API_KEY", "dev/shop": "GROQ_API_KEY"} {
		if choice != "" {
			b.leave(`document.querySelector(".choice[value='` + choice + `']").click()`)
		}
		b.leave(`location = "secrets"`)
		b.click("summary", "New secret")
		b.typeInto("#path", name)
		b.typeInto("#value", secretValue)
		b.click("button", "Store")
		b.see("p", "Stored. A broker sends it to api.")
		p.hexrd("run -- printenv "+name, "", "hexr~"+name)
		if choice != "" {
			b.see("p", "only a provisioner can change it")
			b.become("The project dev/shop")
		}
	}

	for _, choice := range []string{devAuditor, devOperator, "/hexr/provisioner/dev/dev"} {
		b.become(choice)
		b.see("summary", "You are "+choice)
	}
	b.become("The project dev/shop")
	b.click("a", "Activity")
	b.see("summary", "You are "+devOperator)
	b.seeRow("GROQ_API_KEY", "put")
	if read[bool](b, `/audit\.tail|request\.list/.test(document.body.textContent)`) {
		t.Error("Activity shows the calls that the console made as the agent")
	}
	b.click("a", "Secrets")
	b.see("summary", "New secret")
}
