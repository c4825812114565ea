package system

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// machine is the address, files and identity of a node that a test runs with nothing but hexrd's commands.
type machine struct {
	t         *testing.T
	addr, dir string
	flags     []string // all but those for its key
	env       []string // names its unsealer
	cmd       *exec.Cmd
	stderr    *testcluster.Buffer
	exited    chan struct{}
}

func newMachine(t *testing.T, ca *testcluster.Authority, id string) *machine {
	m := &machine{t: t, addr: testcluster.FreeAddress(t), dir: t.TempDir()}
	m.flags = append(identityFlags(ca, m.dir, "/hexr/node/"+id), "--bind", m.addr, "--data-dir", filepath.Join(m.dir, "data"))
	m.env = []string{"HEXRD_UNSEAL=file:" + filepath.Join(m.dir, "wrapper.key")}
	return m
}

// launch runs a command that runs the node. The test's cleanup kills it.
func (m *machine) launch(stdin io.Reader, args ...string) {
	m.t.Helper()
	cmd, stderr, exited := exec.CommandContext(m.t.Context(), binary(m.t), append(args, m.flags...)...), &testcluster.Buffer{}, make(chan struct{})
	cmd.Env = append(os.Environ(), m.env...)
	cmd.Stdin, cmd.Stderr = stdin, stderr
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	go func() { _ = cmd.Wait(); close(exited) }()
	m.t.Cleanup(func() {
		if <-exited; m.t.Failed() {
			m.t.Logf("hexrd %s:\n%s", strings.Join(args, " "), stderr)
		}
	})
	m.cmd, m.stderr, m.exited = cmd, stderr, exited
}

// startCluster starts the node, and initializes a cluster on it.
func (m *machine) startCluster(ca *testcluster.Authority) {
	m.t.Helper()
	m.launch(nil, "start")
	m.call(identityFlags(ca, m.t.TempDir(), "/hexr/operator/ann"), "", "init")
	m.logs("node runs")
}

// logs waits until the node has logged a text.
func (m *machine) logs(text string) {
	m.t.Helper()
	testcluster.Until(m.t, "the node to log "+text, func() bool { return strings.Contains(m.stderr.String(), text) })
}

// exitCode waits until the process has exited.
func (m *machine) exitCode() int {
	m.t.Helper()
	testcluster.Until(m.t, "the node to exit", func() bool {
		select {
		case <-m.exited:
			return true
		default:
			return false
		}
	})
	return m.cmd.ProcessState.ExitCode()
}

func (m *machine) signal(sig syscall.Signal) (exitCode int) {
	m.t.Helper()
	if err := m.cmd.Process.Signal(sig); err != nil {
		m.t.Fatal(err)
	}
	return m.exitCode()
}

// call runs a client command against the node until it succeeds, and returns its output.
func (m *machine) call(identity []string, stdin string, args ...string) string {
	m.t.Helper()
	var out []byte
	testcluster.Until(m.t, "hexrd "+strings.Join(args, " "), func() bool {
		cmd := exec.CommandContext(m.t.Context(), binary(m.t), append(append(args, "--addr", m.addr), identity...)...)
		cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), m.t.Output()
		var err error
		out, err = cmd.Output()
		return err == nil
	})
	return string(out)
}

// openInput is a standard input that holds a text and is never closed, like a terminal.
func openInput(t *testing.T, text string) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	if _, err := w.WriteString(text); err != nil {
		t.Fatal(err)
	}
	return r
}

// TestJoinFormsACluster runs `hexrd init` and two `hexrd join`. An agent puts through one node, and gets through another
// after the leader was killed. A program that runs meanwhile keeps using a plain and a brokered key without an error, also while its
// broker restarts.
func TestJoinFormsACluster(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	operator, agent := identityFlags(ca, t.TempDir(), "/hexr/operator/ann"), identityFlags(ca, t.TempDir(), "/agent/acme/bot/main")
	n1, n2, n3 := newMachine(t, ca, "n1"), newMachine(t, ca, "n2"), newMachine(t, ca, "n3")
	n1.launch(nil, "start")
	n1.logs("hexrd join")
	n1.call(operator, "", "init")

	file := filepath.Join(n2.dir, "token")
	if err := os.WriteFile(file, []byte(n1.call(operator, "", "token", "create", "n2")), 0o600); err != nil {
		t.Fatal(err)
	}
	n2.launch(nil, "join", n1.addr, "--token-file", file)
	n2.logs("node runs")
	n3.launch(openInput(t, n1.call(operator, "", "token", "create", "n3")), "join", n2.addr+","+n1.addr, "--token-file", "-")
	testcluster.Until(t, "three voters", func() bool { return strings.Contains(n1.call(operator, "", "members"), "can lose 1 more of 3") })

	n2.call(agent, "sk-1234", "put", "api-key")
	program := startProgramWithKeys(t, ca, agent, n1, n2, n3)
	program.awaitUses()
	nodes := map[string]*machine{"n1": n1, "n2": n2, "n3": n3}
	var status struct{ Leader string }
	if err := json.Unmarshal([]byte(n1.call(operator, "", "status", "-o", "json")), &status); err != nil {
		t.Fatal(err)
	}
	leader := nodes[status.Leader]
	finish := program.openStream()
	leader.signal(syscall.SIGKILL)
	program.awaitUses()
	finish()
	program.restartBroker()
	program.replaceBroker()
	program.stop()
	reader := n3
	if leader == n3 {
		reader = n1
	}
	if got := reader.call(agent, "", "get", "api-key"); strings.TrimSpace(got) != "sk-1234" {
		t.Errorf("get after the leader was killed: %q", got)
	}

	// A member needs no token, and doesn't wait for one. Addresses may also be separate arguments.
	leader.launch(openInput(t, ""), "join", n1.addr, n2.addr, "--token-file", "-")
	leader.logs("node runs")
}

// TestTokenOnStandardInput: nobody can replace that token, so a refusal is an error. Waiting for it can be interrupted.
func TestTokenOnStandardInput(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	operator := identityFlags(ca, t.TempDir(), "/hexr/operator/ann")
	n1, n2 := newMachine(t, ca, "n1"), newMachine(t, ca, "n2")
	n1.launch(nil, "start")
	n1.call(operator, "", "init")
	other := strings.TrimSpace(n1.call(operator, "", "token", "create", "n3"))
	for input, want := range map[string]string{
		"": "a join token is required", other: "not valid for this node ID", strings.Repeat("x", 4096+1): "too long",
	} {
		n2.launch(strings.NewReader(input), "join", n1.addr, "--token-file", "-")
		if code, said := n2.exitCode(), n2.stderr.String(); code != exitFailed || !strings.Contains(said, want) || strings.Contains(said, other) {
			t.Errorf("want %q: exit code %d: %s", want, code, said)
		}
	}
	n2.launch(openInput(t, ""), "join", n1.addr, "--token-file", "-")
	n2.logs("reading the join token")
	if code := n2.signal(syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	n2.launch(strings.NewReader(n1.call(operator, "", "token", "create", "n2")), "start", "--join", n1.addr, "--token-file", "-")
	n2.logs("node runs")
}

func TestJoinWithAClusterOfItsOwn(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	n1, n2 := newMachine(t, ca, "n1"), newMachine(t, ca, "n2")
	n1.startCluster(ca)
	n1.signal(syscall.SIGTERM)
	n2.startCluster(ca)
	for _, args := range [][]string{{"start"}, {"start", "--join", n2.addr}, {"join", n2.addr}} {
		n1.launch(nil, args...)
		n1.logs("node runs")
		if said := strings.Contains(n1.stderr.String(), "joined nothing"); said != (args[0] == "join") {
			t.Errorf("%v says that it joined nothing: %v", args, said)
		}
		n1.signal(syscall.SIGTERM)
	}
}
