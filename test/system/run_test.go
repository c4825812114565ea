package system

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
)

// TestRun: a program finds placeholders and base URLs for what it may use, and what --env says, whatever
// was set before. Its exit code and its signals pass.
func TestRun(t *testing.T) {
	t.Parallel()
	c, tenant := newTenant(t)
	s := newScript(t, c.Dir)
	agent, provisioner := tenant+"/my-agent", "/hexr/provisioner/"+tenant+"/ann"
	s.input("sk-real-1234567890").run(provisioner, 0, "put", "api-keys/openai", "--broker", "openai", "--agent", agent)
	s.input("jira-1234567890").run(provisioner, 0, "put", "jira", "--broker", "custom", "--to", "https://acme.atlassian.net:8443/rest/",
		"--basic", "ann@acme.com", "--methods", "GET,POST", "--tenant", tenant)
	for value, want := range map[string]string{"two\nlines\n": "two\nlines\n", "\x00\n": "\x00\n", "plain value\r\n": "plain value"} {
		s.input(value).run(agent, 0, "put", "line-"+strconv.Itoa(len(value)))
		if got := s.run(agent, 0, "get", "line-"+strconv.Itoa(len(value))).output(); got != want {
			t.Errorf("%q is kept as %q", value, got)
		}
	}
	s.input("plain value\n").run(agent, 0, "put", "plain")
	if out := s.run(agent, 0, "describe", "jira").output(); !strings.Contains(out, "https://acme.atlassian.net:8443/rest GET,POST") {
		t.Errorf("describe shows %s", out)
	}

	out := s.run(agent, 0, "run", "--env", "JIRA=jira", "--env", "PLAIN=plain", "--env", "HOME=plain", "--", "env").output()
	for _, want := range []string{"OPENAI_API_KEY=hexr~api-keys~openai\n", "JIRA=hexr~jira\n", "PLAIN=plain value\n", "HOME=plain value\n", "hexrd: JIRA is a placeholder"} {
		if !strings.Contains("\n"+out, "\n"+want) {
			t.Errorf("the program has no %s", want)
		}
	}
	if !strings.Contains(out, "\nOPENAI_BASE_URL=http://127.0.0.1:") || strings.Contains(out, "1234567890") {
		t.Error("the program has no base URL, or a key")
	}
	out = s.run(agent, 0, "run", "--env", "OPENAI_API_KEY=plain", "--", "env").output()
	if !strings.Contains("\n"+out, "\nOPENAI_API_KEY=plain value\n") || strings.Contains(out, "OPENAI_BASE_URL=http://127.0.0.1") {
		t.Error("--env doesn't come before a preset")
	}
	s.input("ghp-1234567890").run(provisioner, 0, "put", "api-keys/github", "--broker", "github", "--agent", agent)
	s.says(agent, 0, "plain value", "run", "--env", "GH_TOKEN=plain", "--", "printenv", "GH_TOKEN")
	s.run(provisioner, 0, "destroy", "api-keys/github", "--all", "--agent", agent)
	for _, args := range [][]string{
		{"run", "--env", "X", "--", "true"}, {"run", "--others", "deny", "--", "true"}, {"put", "k", "--broker", "nobody"}, {"put", "k", "--to", "https://a.example"},
		{"put", "k", "--broker", "custom"}, {"put", "k", "--broker", "custom", "--to", "http://a.example"},
		{"put", "k", "--broker", "custom", "--to", "https://a.example", "--header", "X-Key"},
	} {
		s.input("v").run(agent, exitUsage, args...)
	}
	s.input("v-1234567890").run(agent, exitDenied, "put", "k", "--broker", "openai") // an agent can't bind a value
	s.says(agent, exitNotFound, "env KEY=VALUE", "run", "--env", "KEY=sk-typed-as-for-docker", "--", "true")
	s.input("v").says(agent, exitUsage, "a value is never an argument", "put", "KEY=sk-typed-as-for-docker")
	if rows := s.run(agent, 0, "audit", "query").output(); strings.Contains(rows, "sk-typed") {
		t.Error("a value that was taken for a path is in the audit")
	}
	s.input("sk-real-1234567890").says(provisioner, 0, "hidden, bound to https://api.openai.com/v1", "put", "api-keys/openai", "--agent", agent, "--expires", "1h")
	s.says(agent, 0, "expires", "describe", "api-keys/openai")
	env := filepath.Join(t.TempDir(), ".env")
	if err := os.WriteFile(env, []byte("jira=jira-0987654321\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.says(provisioner, 0, "hidden, bound to https://acme.atlassian.net", "import", env, "--tenant", tenant) // the binding is inherited
	if err := os.WriteFile(env, []byte("jira=hexr~jira\n"), 0o600); err != nil {                             // as `hexrd run -- env` prints it
		t.Fatal(err)
	}
	s.says(provisioner, exitUsage, "contains a `hexrd run` placeholder", "import", env, "--tenant", tenant)
	s.input("Bearer hexr~other").says(provisioner, exitFailed, "not a `hexrd run` placeholder", "put", "jira", "--tenant", tenant)
	runWithoutBroker(t, s, agent)
	t.Run("signals", func(t *testing.T) { runSignals(t, s, agent) })
}

// runWithoutBroker checks that, outside the dev cluster, the tenant's brokered keys stop only a run that asks for one.
func runWithoutBroker(t *testing.T, s script, agent string) {
	for env, want := range map[string]int{"PLAIN=plain": 0, "JIRA=jira": exitUsage} {
		r := s.try(agent, "env", "-u", dev.DirEnv, binary(t), "run", "--env", env, "--", "true")
		if r.code != want || !strings.Contains(r.output(), "set HEXR_BROKER") {
			t.Errorf("--env %s without a broker: exit code %d: %s", env, r.code, r.output())
		}
	}
	// A shell still has the variable of a dev cluster, and a flag leads to a Workload API elsewhere. No provisioner
	// there may set the program's variables.
	s.input("v").run(agent, 0, "put", "PYTHONSTARTUP")
	const elsewhere = `ln -s "${SPIFFE_ENDPOINT_SOCKET#unix://}" "$1" && exec "$0" run --socket "unix://$1" -- env`
	if r := s.try(agent, "sh", "-c", elsewhere, binary(t), filepath.Join(t.TempDir(), "s")); r.code != 0 || strings.Contains(r.output(), "PYTHONSTARTUP") {
		t.Errorf("exit code %d, or the program got a variable that nobody asked for", r.code)
	}
}

// runSignals checks that SIGTERM reaches the program, and that Ctrl-C reaches it only once: from the terminal.
func runSignals(t *testing.T, s script, agent string) {
	const traps = `trap 'echo told' INT; trap 'kill $!; exit 5' TERM; sleep 60 & echo ready; while :; do wait; done`
	master, slave := terminalPair(t)
	cmd := s.command(context.WithoutCancel(t.Context()), agent, binary(t), "run", "--", "sh", "-c", traps)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, slave, slave
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = slave.Close()
	lines := bufio.NewScanner(master)
	told := 0
	for lines.Scan() {
		switch line := lines.Text(); {
		case strings.Contains(line, "ready"):
			_, _ = io.WriteString(master, "\x03")
		case strings.Contains(line, "told"):
			if told++; told == 1 {
				_ = cmd.Process.Signal(syscall.SIGTERM)
			}
		}
	}
	if _ = cmd.Wait(); told != 1 || cmd.ProcessState.ExitCode() != 5 {
		t.Errorf("the program was told %d times of one Ctrl-C, and ended with %d", told, cmd.ProcessState.ExitCode())
	}
}
