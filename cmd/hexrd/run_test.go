package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// command runs hexrd with an identity of the dev cluster.
func command(t *testing.T, c *testcluster.Processes, id, stdin string, args ...string) (output string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary(t), append([]string{"dev", "exec", "--dir", c.Dir, id, "--", binary(t)}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// must is a command that succeeds.
func must(t *testing.T, c *testcluster.Processes, id, stdin string, args ...string) string {
	t.Helper()
	out, code := command(t, c, id, stdin, args...)
	if code != 0 {
		t.Fatalf("%s: exit code %d: %s", strings.Join(args, " "), code, out)
	}
	return out
}

// TestRun: a program finds placeholders and base URLs for what it may use, and what --env says, whatever
// was set before. Its exit code and its signals pass.
func TestRun(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	const agent, provisioner = "acme/my-agent", "/hexr/provisioner/acme/ann"
	must(t, c, provisioner, "sk-real-1234567890", "put", "api-keys/openai", "--broker", "openai", "--agent", agent)
	must(t, c, provisioner, "jira-1234567890", "put", "jira", "--broker", "custom", "--to", "https://acme.atlassian.net:8443/rest/",
		"--basic", "ann@acme.com", "--methods", "GET,POST", "--tenant", "acme")
	for value, want := range map[string]string{"two\nlines\n": "two\nlines\n", "\x00\n": "\x00\n", "plain value\r\n": "plain value"} {
		must(t, c, agent, value, "put", "line-"+strconv.Itoa(len(value)))
		if got := must(t, c, agent, "", "get", "line-"+strconv.Itoa(len(value))); got != want {
			t.Errorf("%q is kept as %q", value, got)
		}
	}
	must(t, c, agent, "plain value\n", "put", "plain")
	if out := must(t, c, agent, "", "describe", "jira"); !strings.Contains(out, "https://acme.atlassian.net:8443/rest GET,POST") {
		t.Errorf("describe shows %s", out)
	}

	out := must(t, c, agent, "", "run", "--env", "JIRA=jira", "--env", "PLAIN=plain", "--env", "HOME=plain", "--", "env")
	for _, want := range []string{"OPENAI_API_KEY=hexr~api-keys~openai\n", "JIRA=hexr~jira\n", "PLAIN=plain value\n", "HOME=plain value\n", "hexrd: JIRA is a placeholder"} {
		if !strings.Contains("\n"+out, "\n"+want) {
			t.Errorf("the program has no %s", want)
		}
	}
	if !strings.Contains(out, "\nOPENAI_BASE_URL=http://127.0.0.1:") || strings.Contains(out, "1234567890") {
		t.Error("the program has no base URL, or a key")
	}
	out = must(t, c, agent, "", "run", "--env", "OPENAI_API_KEY=plain", "--", "env")
	if !strings.Contains("\n"+out, "\nOPENAI_API_KEY=plain value\n") || strings.Contains(out, "OPENAI_BASE_URL=http://127.0.0.1") {
		t.Error("--env doesn't come before a preset")
	}
	for script, want := range map[string]int{"exit 7": 7, "kill -TERM $$": 128 + int(syscall.SIGTERM)} {
		if out, code := command(t, c, agent, "", "run", "--", "sh", "-c", script); code != want {
			t.Errorf("%s: exit code %d: %s", script, code, out)
		}
	}
	for _, args := range [][]string{
		{"run", "--env", "X", "--", "true"}, {"run", "--", "no-such-program"}, {"run", "--others", "deny", "--", "true"}, {"put", "k", "--broker", "nobody"}, {"put", "k", "--to", "https://a.example"},
		{"put", "k", "--broker", "custom"}, {"put", "k", "--broker", "custom", "--to", "http://a.example"},
		{"put", "k", "--broker", "custom", "--to", "https://a.example", "--header", "X-Key"},
	} {
		if out, code := command(t, c, agent, "v", args...); code != exitUsage {
			t.Errorf("%s: exit code %d: %s", strings.Join(args, " "), code, out)
		}
	}
	if out, code := command(t, c, agent, "v-1234567890", "put", "k", "--broker", "openai"); code != exitDenied {
		t.Errorf("an agent binds a value: exit code %d: %s", code, out)
	}
	runWithoutBroker(t, c, agent)
	runSignals(t, c, agent)
}

// runWithoutBroker checks that, outside the dev cluster, the tenant's brokered keys stop only a run that asks for one.
func runWithoutBroker(t *testing.T, c *testcluster.Processes, agent string) {
	for env, want := range map[string]int{"PLAIN=plain": 0, "JIRA=jira": exitUsage} {
		out, err := exec.CommandContext(t.Context(), binary(t), "dev", "exec", "--dir", c.Dir, agent, "--",
			"sh", "-c", `env -u `+dev.DirEnv+` "$@"; echo "exit code $?"`, "sh", binary(t), "run", "--env", env, "--", "true").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "set HEXR_BROKER") || !strings.HasSuffix(string(out), "exit code "+strconv.Itoa(want)+"\n") {
			t.Errorf("--env %s without a broker: %v: %s", env, err, out)
		}
	}
}

// runSignals checks that SIGTERM reaches the program, and that Ctrl-C reaches it only once: from the terminal.
func runSignals(t *testing.T, c *testcluster.Processes, agent string) {
	const script = `trap 'echo told' INT; trap 'kill $!; exit 5' TERM; sleep 60 & echo ready; while :; do wait; done`
	master, slave := terminalPair(t)
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), binary(t), "dev", "exec", "--dir", c.Dir, agent, "--", binary(t), "run", "--", "sh", "-c", script)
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

// terminalPair is both ends of a new terminal.
func terminalPair(t *testing.T) (master, slave *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = master.Close() })
	fd := int(master.Fd())
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	if slave, err = os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	return master, slave
}
