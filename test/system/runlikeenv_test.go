//go:build linux

package system

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// likeEnv are bash scripts in which $RUN is `env` or `hexrd run --`. The named pipe `ready` orders their steps. A line "^C" or
// "^Z" in their output makes the test press that key.
var likeEnv = []struct{ name, script, want string }{
	{"exit code", `$RUN sh -c 'exit 7'`, "exit status 7"},
	{"death by a signal", `exec $RUN sh -c 'kill -TERM $$'`, "signal: terminated"},
	{"process ID", `exec $RUN sh -c "test \$\$ = $$"`, "exit status 0"},
	{"no children", `$RUN sh -c 'exec grep -ls "^PPid:.$$\$" /proc/[0-9]*/status' | wc -l`, "0\n"},
	{"variables", `RAW=$'\xff\n' $RUN printenv RAW; $RUN env | grep -c SIDECAR`, "\xff\n\n0\n"},
	{"limits", `ulimit -Sn 300; umask 027; $RUN sh -c 'ulimit -Sn; umask'`, "300\n0027\n"},

	{"missing command", `printf '#!/none\n' >a; chmod +x a; for c in no-such-command ./a ''; do $RUN "$c"; echo $?; done`, "127\n127\n127\n"},
	{"not executable", `touch a; for c in a / a/b; do PATH=$PWD:$PATH $RUN $c; echo $?; done`, "126\n126\n126\n"},
	{"script without #! in a relative PATH", `mkdir bin; touch a; echo 'echo $0 $1' >bin/a; chmod +x bin/a; PATH=:bin:$PATH $RUN a b`, "bin/a b\n"},
	{"no PATH", `export -n PATH; $RUN sh -c 'echo $0'`, "sh\n"},

	{"descriptors", `echo in | $RUN sh -c 'cat - /dev/fd/3 /dev/fd/300; ls /proc/$$/fd' 3<<<low 300<<<high`, "in\nlow\nhigh\n0\n1\n"},
	{"closed pipe", `$RUN sh -c 'exec >&- 5>&-; read x <ready' 5>&1 | { cat; echo EOF; echo >ready; }`, "EOF\n"},
	{"broken pipe", `$RUN yes | head -1; echo ${PIPESTATUS[0]}`, "y\n141\n"},

	{"Ctrl-C in a loop", `for i in 1 2 3; do $RUN sh -c 'exec cat /dev/fd/3 -' 3<<<^C; done; echo continued`, "^C\nsignal: interrupt"},
	{"Ctrl-Z and fg", `export RUN; HISTFILE= bash --norc -ic '$RUN sh -c "echo ^Z; read x <ready; exit 3"; echo $?; echo >ready & fg %1 >/dev/null' 2>/dev/tty`, "148\nexit status 3"},
	{"SIGTERM to the group", `set -m; $RUN bash -c 'trap "echo TERM; echo >seen" TERM; trap "exit 4" ALRM; echo >ready; while :; do read -t 0.05 <>idle; done' &
		read <ready; kill -TERM -$!; read <seen; kill -ALRM $!; wait $!`, "TERM\nexit status 4"},
	{"SIGKILL", `$RUN sh -c 'echo $$ >ready; exec sleep 600' & read pid <ready; kill -KILL $!; wait $!; echo $?; kill -0 $pid`, "137\nexit status 1"},
	{"ignored signals", `trap '' HUP INT; $RUN sh -c 'kill -HUP $$; kill -INT $$; echo alive'`, "alive\n"},
}

// TestRunIsLikeEnv compares `hexrd run` with env(1). The agent has a brokered key, so the sidecar stays for each program.
func TestRunIsLikeEnv(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, tenant := newTenant(t)
	s, agent := newScript(t, c.Dir), tenant+"/a"
	s.input("sk-real-1234567890").run("/hexr/provisioner/"+tenant+"/ann", 0, "put", "OPENAI_API_KEY", "--broker", "openai", "--agent", agent)
	env := strings.Split(strings.TrimSuffix(s.try(agent, "env", "-0").stdout, "\x00"), "\x00")
	for _, test := range likeEnv {
		t.Run(test.name, func(t *testing.T) {
			want, _ := inTerminal(t, env, "RUN=env; "+test.script)
			if !strings.Contains(want, test.want) {
				t.Fatalf("env gives %q, want %q", want, test.want)
			}
			if got, stderr := inTerminal(t, env, `ln -s "$0" hexrd; RUN="./hexrd run --"; `+test.script); got != want {
				t.Errorf("hexrd run gives %q, but env gives %q: %s", got, want, stderr)
			}
		})
	}
}

// inTerminal runs a script with a controlling terminal, and returns its output followed by its exit status. It waits until
// standard error is closed, and so for every sidecar.
func inTerminal(t *testing.T, env []string, script string) (outcome, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	master, slave := terminalPair(t)
	var out, said strings.Builder
	cmd := exec.CommandContext(ctx, "env", "--default-signal", "bash", "-c", "mkfifo ready seen idle; "+script, binary(t))
	cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stderr = t.TempDir(), env, slave, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	cmd.WaitDelay = time.Minute
	stdout, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start(), slave.Close()); err != nil {
		t.Fatal(err)
	}
	defer context.AfterFunc(ctx, func() { _ = stdout.Close() })()
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		fmt.Fprintln(&out, lines.Text())
		_, _ = io.WriteString(master, map[string]string{"^C": "\x03", "^Z": "\x1a"}[lines.Text()])
	}
	if errors.Is(cmd.Wait(), exec.ErrWaitDelay) {
		t.Error("a sidecar outlived its program")
	}
	return out.String() + cmd.ProcessState.String(), said.String()
}

// TestRunCleansUp: a program's files are removed however it exits. As a container's first process, hexrd run stays, so that
// SIGTERM stops a program that has no handler.
func TestRunCleansUp(t *testing.T) {
	t.Parallel()
	c, tenant := newTenant(t)
	s, agent := newScript(t, c.Dir), tenant+"/a"
	s.input("v").run(agent, 0, "put", "k")
	container := &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getuid(), HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getgid(), HostID: os.Getgid(), Size: 1}},
	}
	for want, test := range map[string]struct {
		attributes *syscall.SysProcAttr
		signal     os.Signal
	}{"signal: killed": {nil, syscall.SIGKILL}, "exit status 143": {container, syscall.SIGTERM}} {
		t.Run(want, func(t *testing.T) {
			w, err := c.Serve(t.Context(), agent)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = w.Close() }()
			file := filepath.Join("/dev/shm", fmt.Sprint("hexrd-test-", os.Getpid(), tenant))
			cmd, out := withSocket(t, t.Context(), w, "run", "--addr", c.Addresses()[0], "--file", file+"=k", "--", "sh", "-c", `echo "got $(cat $0)"; exec sleep 600`, file)
			cmd.SysProcAttr = test.attributes
			if err := cmd.Start(); err != nil && test.attributes != nil {
				t.Skip("this user cannot create namespaces:", err)
			} else if err != nil {
				t.Fatal(err)
			}
			testcluster.Until(t, "the program", func() bool { return strings.Contains(out.String(), "got v") })
			_, _ = cmd.Process.Signal(test.signal), cmd.Wait()
			if _, err := os.Stat(file); cmd.ProcessState.String() != want || err == nil {
				t.Errorf("%v; the file is left: %t", cmd.ProcessState, err == nil)
			}
		})
	}
}
