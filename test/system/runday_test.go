package system

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// Every key contains "-real-".
const shopDotenv = `OPENAI_API_KEY=sk-real-openai-1234
AZURE_OPENAI_ENDPOINT=https://shop.openai.azure.com/
AZURE_OPENAI_API_KEY=az-real-azure-1234
GITHUB_TOKEN=ghp-real-github-1234
TAVILY_API_KEY=tvly-real-tavily-1234
OPENROUTER_API_KEY=sk-real-router-1234
# hexrd: --to https://api.acme.example --header 'X-Key: {}'
ACME_KEY=ac-real-acme-1234
`

// shopRequests is what the stand-ins receive from one run of testdata/shop_agent.py.
const shopRequests = `api.openai.com Authorization: Bearer sk-real-openai-1234
shop.openai.azure.com Api-Key: az-real-azure-1234
api.github.com Authorization: Bearer ghp-real-github-1234
api.tavily.com Authorization: Bearer tvly-real-tavily-1234
openrouter.ai Authorization: Bearer sk-real-router-1234
api.acme.example X-Key: ac-real-acme-1234
`

// TestADayInAProject runs a new user's first six commands, with the keys of six services. The program can read none of them,
// and each service receives its own. The services are HTTPS stand-ins on loopback.
func TestADayInAProject(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home, received := t.TempDir(), &testcluster.Buffer{}
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	shop, env := filepath.Join(home, "shop"), append(homeEnvironment(home), serveShopServices(t, received)...)
	source, err := os.ReadFile("testdata/shop_agent.py")
	if err = errors.Join(err, os.Mkdir(shop, 0o700), os.WriteFile(filepath.Join(shop, "agent.py"), source, 0o600),
		os.WriteFile(filepath.Join(shop, ".env"), []byte(shopDotenv), 0o600)); err != nil {
		t.Fatal(err)
	}
	command := func(script string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(script, "hexrd", `"$0"`), binary(t))
		cmd.Dir, cmd.Env = shop, env
		return cmd
	}
	for _, step := range []struct {
		script, want string
		times        int
	}{
		{"hexrd run --import .env -- python3 agent.py hexrd", "BROKERED", 6},
		{"hexrd list", "hidden from the program", 6},
		{"echo sk-real-second-1234 | hexrd put OPENAI_API_KEY", "hidden, bound to https://api.openai.com", 1},
		{"hexrd delete TAVILY_API_KEY && grep -v TAVILY .env >rest && mv rest .env", "deleted", 1},
		{"hexrd run -- python3 agent.py hexrd", "BROKERED", 5},
		{"hexrd audit summary | awk '{ print $4, \"uses\", $5, \"reads\" }'", "2 uses 0 reads", 5},
	} {
		out, err := command(step.script).CombinedOutput()
		if err != nil || strings.Count(string(out), step.want) != step.times || strings.Contains(string(out), "-real-") {
			t.Fatalf("%s: %v; want %q %d times, and no key:\n%s", step.script, err, step.want, step.times, out)
		}
	}
	second := strings.NewReplacer("real-openai", "real-second", "api.tavily.com Authorization: Bearer tvly-real-tavily-1234\n", "")
	if want := shopRequests + second.Replace(shopRequests); received.String() != want {
		t.Errorf("the services received\n%swant\n%s", received, want)
	}
	if page := firstConsolePage(t, command("exec hexrd ui")); !strings.Contains(page, "ACME_KEY") || strings.Contains(page, "-real-") {
		t.Errorf("the console does not open on the project's secrets, or shows a key:\n%s", page)
	}
}

// serveShopServices starts a stand-in for each host, which records and echoes the keys that it gets. It returns the variables
// that lead the dev cluster's broker there.
func serveShopServices(t *testing.T, received io.Writer) []string {
	var routes []string
	var certificates []byte
	for line := range strings.Lines(shopRequests) {
		host := strings.Fields(line)[0]
		service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			for name := range r.Header {
				if value := r.Header.Get(name); strings.Contains(value, "-real-") {
					_, _ = fmt.Fprintf(io.MultiWriter(received, w), "%s %s: %s\n", host, name, value)
				}
			}
		}), host)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = service.Close() })
		routes, certificates = append(routes, host+":443="+service.Address), append(certificates, service.Certificate...)
	}
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, certificates, 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"HEXRD_CONNECT_TO=" + strings.Join(routes, ","), "HEXRD_UPSTREAM_CA=" + ca, "HEXRD_PRIVATE=127.0.0.1/32", "HTTPS_PROXY=", "https_proxy="}
}

// firstConsolePage starts `hexrd ui`, and opens the address that it prints.
func firstConsolePage(t *testing.T, ui *exec.Cmd) string {
	ui.Stderr = t.Output()
	out, err := ui.StdoutPipe()
	if err = errors.Join(err, ui.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = ui.Process.Signal(syscall.SIGTERM), ui.Wait() }()
	var address string
	for lines := bufio.NewScanner(out); !strings.HasPrefix(address, "http://") && lines.Scan(); {
		address = strings.TrimSpace(lines.Text())
	}
	cookies, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: cookies}
	login, err := browser.Get(address)
	if err != nil {
		t.Fatal(err)
	}
	_ = login.Body.Close()
	resp, err := browser.Get(address[:strings.LastIndex(address, "/")+1]) // where the login page leads
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	page, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}
