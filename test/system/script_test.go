package system

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// Tests run hexrd in one of two ways:
//
//   - script runs it as a user does, with an identity from the dev cluster. Use this unless you need the other.
//   - withSocket makes it the test's own child, which the test can kill.

// The exit codes of hexrd. Scripts rely on these numbers.
const (
	exitFailed       = 1
	exitUsage        = 2
	exitNotFound     = 3
	exitDenied       = 4
	exitConflict     = 5
	exitUnavailable  = 6
	exitPrecondition = 9
)

// script runs commands with the identities of a dev cluster (see dev.ParseID).
type script struct {
	t          *testing.T
	clusterDir string
	stdin      string
}

func newScript(t *testing.T, clusterDir string) script { return script{t: t, clusterDir: clusterDir} }

// input returns a script whose commands read stdin.
func (s script) input(stdin string) script {
	s.stdin = stdin
	return s
}

// command prepares any program to run with an identity.
func (s script) command(ctx context.Context, id string, program ...string) *exec.Cmd {
	s.t.Helper()
	cmd := exec.CommandContext(ctx, binary(s.t), append([]string{"dev", "exec", "--dir", s.clusterDir, id, "--"}, program...)...)
	cmd.Stdin = strings.NewReader(s.stdin)
	return cmd
}

// result is what a program printed, and its exit code.
type result struct {
	stdout, stderr string
	code           int
}

func (r result) output() string { return r.stdout + r.stderr }

// try runs any program to its end, whatever its exit code.
func (s script) try(id string, program ...string) result {
	s.t.Helper()
	return s.finish(s.command(s.t.Context(), id, program...))
}

// hexrd prepares hexrd to run with the variables of `hexrd dev env`, which halves the processes that the tests start.
// If the cluster has yet to start, or refuses the identity, it leaves that to `hexrd dev exec`.
func (s script) hexrd(id string, args ...string) *exec.Cmd {
	s.t.Helper()
	ctx := s.t.Context()
	if control, err := dev.Find(ctx, s.clusterDir); err == nil {
		if access, err := control.Access(ctx, id, 0); err == nil {
			cmd := exec.CommandContext(ctx, binary(s.t), args...)
			cmd.Env, cmd.Stdin = append(os.Environ(), access.Environment()...), strings.NewReader(s.stdin)
			return cmd
		}
	}
	return s.command(ctx, id, append([]string{binary(s.t)}, args...)...)
}

func (s script) finish(cmd *exec.Cmd) result {
	s.t.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// run runs hexrd, and ends the test unless it exits with code.
func (s script) run(id string, code int, args ...string) result {
	s.t.Helper()
	r := s.finish(s.hexrd(id, args...))
	if r.code != code {
		s.t.Fatalf("%v: exit code %d, want %d: %s", args, r.code, code, r.output())
	}
	return r
}

// says runs hexrd like run, and checks that it prints what.
func (s script) says(id string, code int, what string, args ...string) {
	s.t.Helper()
	if out := s.run(id, code, args...).output(); !strings.Contains(out, what) {
		s.t.Errorf("%v says %q, want %q", args, out, what)
	}
}

// withSocket prepares hexrd to run with the identity that w serves, as on a machine of its own. The buffer gets all
// that it prints.
func withSocket(t *testing.T, ctx context.Context, w *dev.WorkloadServer, args ...string) (*exec.Cmd, *testcluster.Buffer) {
	t.Helper()
	cmd, out := exec.CommandContext(ctx, binary(t), args...), &testcluster.Buffer{}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = append(os.Environ(), client.SocketEnv+"="+w.Address())
	cmd.Cancel = func() error {
		if !t.Failed() {
			return cmd.Process.Kill()
		}
		return cmd.Process.Signal(syscall.SIGQUIT) // the node may be stuck: have it print its stacks
	}
	cmd.WaitDelay = time.Minute
	t.Cleanup(func() {
		if t.Failed() && cmd.Process != nil {
			_, _ = cmd.Process.Wait() // ctx has ended with the test
			t.Logf("hexrd %s:\n%s", args[0], out)
		}
	})
	return cmd, out
}
