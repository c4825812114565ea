package system

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const hangupLine = "SIGHUP is not needed"

// startCommand prepares the machine's node. The wrapper is a program that runs it, such as nohup.
func (m *machine) startCommand(wrapper ...string) *exec.Cmd {
	args := append(wrapper, binary(m.t), "start", "--unseal", "file:"+filepath.Join(m.dir, "wrapper.key"), "--admin-socket", m.adminSocket())
	return exec.CommandContext(m.t.Context(), args[0], append(args[1:], m.flags...)...)
}

func (m *machine) adminSocket() string { return filepath.Join(m.dir, "a") } // short, since a socket's path has a limit

// droppedLines returns the node's metric, or "0" while the node does not answer.
func (m *machine) droppedLines() string {
	metrics, _ := unixsocket.Get(m.t.Context(), m.adminSocket(), "/metrics")
	if found := regexp.MustCompile(`(?m)^hexrd_log_lines_dropped_total (\d+)$`).FindSubmatch(metrics); found != nil {
		return string(found[1])
	}
	return "0"
}

// TestBlockedLog checks that a node and an archiver work while nobody reads their log, and what the reader gets afterwards.
func TestBlockedLog(t *testing.T) {
	needSIGHUP(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	n, log := newMachine(t, ca, "n1"), newLogPipe(t).fill()
	node := log.start(n.startCommand())
	agent := identityFlags(ca, t.TempDir(), "/agent/acme/bot/main")
	n.call(identityFlags(ca, t.TempDir(), "/hexr/operator/ann"), "", "init")
	n.call(agent, "value", "put", "k")
	testcluster.Until(t, "the node's queue to overflow", func() bool {
		for range 200 {
			node.signal(syscall.SIGHUP) // each is a line, unless it merges with the previous one
		}
		return n.droppedLines() != "0"
	})
	if got := n.call(agent, "", "get", "k"); !strings.Contains(got, "value") {
		t.Errorf("get: %q", got)
	}

	archive := t.TempDir()
	args := append([]string{"audit", "archive", "--every", "1s", "--to", archive, "--addr", n.addr}, identityFlags(ca, t.TempDir(), "/hexr/auditor/ben")...)
	newLogPipe(t).fill().start(exec.CommandContext(t.Context(), binary(t), args...))
	checkpoints := map[string]bool{}
	testcluster.Until(t, "a second round of the archiver, which prints each result", func() bool {
		n.call(agent, "", "get", "k")
		if checkpoint, err := os.ReadFile(filepath.Join(archive, "checkpoint")); err == nil {
			checkpoints[string(checkpoint)] = true
		}
		return len(checkpoints) > 1
	})

	log.read().await("log lines were dropped")
	log.await(`"count":` + n.droppedLines() + "}")
	node.signal(syscall.SIGTERM).exitsWith("exit status 0")
	log.reading.Wait()
	if !regexp.MustCompile(`node stopped cleanly.*$`).MatchString(log.text()) {
		t.Error("the log does not end with the node's stop")
	}
}

func TestBlockedLogPreventsNoExit(t *testing.T) {
	t.Parallel()
	t.Run("error", func(t *testing.T) {
		t.Parallel()
		newLogPipe(t).fill().start(exec.CommandContext(t.Context(), binary(t), "start", "--log-level", "loud")).exitsWith("exit status 2")
	})
	t.Run("SIGQUIT", func(t *testing.T) {
		t.Parallel()
		ca := testcluster.NewAuthority(t)
		n := newMachine(t, ca, "n1")
		node := newLogPipe(t).fill().start(n.startCommand())
		n.call(identityFlags(ca, t.TempDir(), "/hexr/operator/ann"), "", "init")
		node.signal(syscall.SIGQUIT).exitsWith("exit status 131")
	})
}

func TestNodeOutlivesItsLogsReader(t *testing.T) {
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	n := newMachine(t, ca, "n1")
	node := newLogPipe(t).closeReader().start(n.startCommand())
	n.call(identityFlags(ca, t.TempDir(), "/hexr/operator/ann"), "", "init")
	testcluster.Until(t, "the node to count its lost lines", func() bool { return n.droppedLines() != "0" })
	node.signal(syscall.SIGTERM).exitsWith("exit status 0")
}

// TestServicesSurviveSignals gives most services an agent's identity. They then log refusals, and leave the shared cluster alone.
func TestServicesSurviveSignals(t *testing.T) {
	needSIGHUP(t)
	t.Parallel()
	c, tenant := newTenant(t)
	agent, dir := tenant+"/a", t.TempDir()
	for name, service := range map[string]struct{ id, args, ready string }{
		"broker":  {"/hexr/broker/" + tenant + "/b", "broker --listen " + dir + "/b", "broker runs"},
		"backup":  {agent, "backup run --to " + t.TempDir(), "level"},
		"archive": {agent, "audit archive --every 1h --to " + t.TempDir(), "archiving failed"},
		"witness": {agent, "audit witness --every 1h", "witnessing failed"},
		"keysync": {agent, "oidc sync", "key sync failed"},
		"ship":    {"/hexr/auditor/ben", "audit ship --state " + dir + "/state --plain --to syslog://" + testcluster.FreeAddress(t), "level"},
		"files":   {agent, "files /dev/shm/" + fmt.Sprint("hexrd-signals-", os.Getpid()) + "=missing", "no longer exists"},
		"dev":     {agent, "dev --nodes 1 --dir " + dir + "/d", "It runs"},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "dev" {
				testpace.Costly(t)
			}
			log := newLogPipe(t).read()
			process := log.start(newScript(t, c.Dir).hexrd(service.id, strings.Fields(service.args)...))
			log.await(service.ready)
			process.signal(syscall.SIGHUP)
			log.await(hangupLine)
			log.closeReader()
			process.signal(syscall.SIGHUP).signal(syscall.SIGTERM).exitsWith("exit status 0")
		})
	}
}

func TestSIGHUPWithATerminalOrNohup(t *testing.T) {
	needSIGHUP(t)
	t.Parallel()
	start := func(t *testing.T, withTerminal bool, wrapper ...string) (*loggingProcess, *logPipe) {
		cmd, log := newMachine(t, testcluster.NewAuthority(t), "n1").startCommand(wrapper...), newLogPipe(t).read()
		if withTerminal {
			_, terminal := terminalPair(t)
			defer func() { _ = terminal.Close() }()
			cmd.Stdin, cmd.SysProcAttr = terminal, &syscall.SysProcAttr{Setsid: true, Setctty: true}
		}
		node := log.start(cmd)
		log.await("hexrd init")
		return node, log
	}
	t.Run("terminal", func(t *testing.T) {
		node, _ := start(t, true)
		node.signal(syscall.SIGHUP).exitsWith("signal: hangup")
	})
	for name, withTerminal := range map[string]bool{"nohup in a terminal": true, "nohup": false} {
		t.Run(name, func(t *testing.T) {
			node, log := start(t, withTerminal, "nohup")
			node.signal(syscall.SIGHUP).signal(syscall.SIGTERM).exitsWith("exit status 0")
			if log.reading.Wait(); strings.Contains(log.text(), hangupLine) {
				t.Error("SIGHUP is no longer ignored")
			}
		})
	}
}

// TestShortCommandsExitWithTheirReader is `hexrd list | head`.
func TestShortCommandsExitWithTheirReader(t *testing.T) {
	t.Parallel()
	c, tenant := newTenant(t)
	s, agent := newScript(t, c.Dir), tenant+"/a"
	s.input("v").run(agent, 0, "put", "k")
	newLogPipe(t).closeReader().start(s.hexrd(agent, "list")).exitsWith("signal: broken pipe")
}

// TestRunServesWithoutItsLog checks that a program's files follow their secrets after hexrd has printed a line that nobody reads.
func TestRunServesWithoutItsLog(t *testing.T) {
	t.Parallel()
	container := &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getuid(), HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getgid(), HostID: os.Getgid(), Size: 1}},
	}
	for name, test := range map[string]struct {
		attributes *syscall.SysProcAttr
		fault      func(*logPipe) *logPipe
		want       string
	}{
		"blocked":              {nil, (*logPipe).fill, "signal: broken pipe"},
		"closed, and as PID 1": {container, (*logPipe).closeReader, "exit status 141"},
	} {
		t.Run(name, func(t *testing.T) {
			probe := exec.CommandContext(t.Context(), "true")
			if probe.SysProcAttr = test.attributes; probe.Run() != nil {
				t.Skip("this user cannot create namespaces")
			}
			c, tenant := newTenant(t)
			s, agent := newScript(t, c.Dir), tenant+"/a"
			s.input("v").run(agent, 0, "put", "k")
			file := filepath.Join("/dev/shm", fmt.Sprint("hexrd-log-", os.Getpid(), tenant))
			started := filepath.Join(t.TempDir(), "started")
			const program = `touch "$1"; while [ -e "$0" ]; do sleep 0.05; done; kill -PIPE $$` // SIGPIPE must still end it
			cmd := s.hexrd(agent, "run", "--file", file+"=k", "--", "sh", "-c", program, file, started)
			cmd.SysProcAttr = test.attributes
			run := test.fault(newLogPipe(t)).start(cmd)
			testcluster.Until(t, "the program", func() bool { _, err := os.Stat(started); return !errors.Is(err, os.ErrNotExist) })
			s.run(agent, 0, "delete", "k") // hexrd prints a line, and then removes the file
			run.exitsWith(test.want)
		})
	}
}
