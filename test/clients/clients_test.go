//go:build clients

package clients

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
)

func TestClients(t *testing.T) {
	p := newProject(t)
	t.Run("typescript", p.testTypeScript)
	t.Run("libraries", p.testLibraries)
	t.Run("websockets", p.testWebSockets)
	t.Run("git", p.testGit)
}

// project is a directory whose keys were imported into a dev cluster of its own.
type project struct {
	dir, home, tools string
	env              []string
	services         *services
}

func newProject(t *testing.T) *project {
	p := &project{dir: t.TempDir(), home: t.TempDir(), tools: os.Getenv("HEXRD_CLIENTS"), services: startServices(t)}
	if p.tools == "" {
		t.Fatal("use `make test-clients`")
	}
	p.env = append(p.services.brokerEnv, "HOME="+p.home, dev.DirEnv+"="+filepath.Join(p.home, "dev"),
		"GIT_CONFIG_NOSYSTEM=1", "GIT_TERMINAL_PROMPT=0", "HF_HUB_DISABLE_TELEMETRY=1",
		"PATH="+strings.Join([]string{filepath.Dir(os.Getenv("HEXRD_BIN")), p.tools + "/node/bin", p.tools + "/python/bin", os.Getenv("PATH")}, ":"))
	for _, name := range []string{"node_modules", "package.json"} {
		if err := os.Symlink(filepath.Join(p.tools, name), filepath.Join(p.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	lines := []string{"DATABASE_URL=postgres://shop:secret@db.example/shop"}
	for host, variable := range keyVariables {
		if host != bedrock { // it has no preset
			lines = append(lines, variable+"="+keyOf(variable))
		}
	}
	slices.Sort(lines)
	write(t, p.dir+"/.env", strings.Join(slices.Compact(lines), "\n"))
	t.Cleanup(func() { p.shell(t, "hexrd dev stop") })
	if env, _ := p.shell(t, "hexrd run --proxy --import .env -- env && cat .env"); strings.Contains(env, keyOf("")) {
		t.Fatalf("the program can read a key:\n%s", env)
	}
	missed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a request for %s missed the broker", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(missed.Close)
	p.env = append(p.env, "HTTPS_PROXY="+missed.URL, "NODE_USE_ENV_PROXY=1", "HEXRD_UPSTREAM_NO_PROXY=*")
	return p
}

// shell runs a command line in the project, and ends the test if it fails.
func (p *project) shell(t *testing.T, line string) (stdout, stderr string) {
	t.Helper()
	// Unexpected requests must not leave the machine, and the import's --proxy must not apply to commands without it.
	line = strings.NewReplacer("run --proxy ", "run --proxy --others deny ", "run --", "run --proxy=false --").Replace(line)
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), "sh", "-ec", line)
	var out, log strings.Builder
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.dir, p.env, &out, &log
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s%s", line, err, &out, &log)
	}
	return strings.TrimSpace(out.String()), log.String()
}

// prints runs a command line and checks its standard output.
func (p *project) prints(t *testing.T, line, want string) {
	t.Helper()
	if got, log := p.shell(t, line); got != want {
		t.Errorf("%s printed %q, want %q\n%s", line, got, want, log)
	}
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
