package system

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// interruptQuestion starts a command that waits for what a person types, and presses Ctrl-C there.
func interruptQuestion(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	said := &testcluster.Buffer{}
	cmd.Stdout, cmd.Stderr = said, said
	in, err := cmd.StdinPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
	_, err = in.Write(bytes.Repeat([]byte(" "), 1<<17)) // more than a pipe holds: it returns once the command reads
	err = errors.Join(err, cmd.Process.Signal(syscall.SIGINT))
	_ = cmd.Wait()
	if state, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); err != nil || !ok || state.Signal() != syscall.SIGINT {
		t.Errorf("Ctrl-C did not end `hexrd %s`: %v, %v: %s", cmd.Args[1], cmd.ProcessState, err, said)
	}
}

// TestRestoreIsInterrupted: Ctrl-C also ends a command that reads shares.
func TestRestoreIsInterrupted(t *testing.T) {
	t.Parallel()
	interruptQuestion(t, exec.CommandContext(t.Context(), binary(t), "backup", "verify", t.TempDir()+"/none", "--shares", "-"))
}

// putCommand is a put that gets as far as its question. No node is at its address.
func putCommand(t *testing.T) *exec.Cmd {
	return exec.CommandContext(t.Context(), binary(t), "put", "k", "--addr", "127.0.0.1:9", "--socket", "unix:///none")
}

// TestNothingTyped: Enter alone puts no empty value in place of a key.
func TestNothingTyped(t *testing.T) {
	t.Parallel()
	master, slave := terminalPair(t)
	cmd := putCommand(t)
	said := &testcluster.Buffer{}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, said, said
	_, err := io.WriteString(master, "\n")
	if err = errors.Join(err, cmd.Start(), slave.Close()); err != nil {
		t.Fatal(err)
	}
	if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != exitUsage || !strings.Contains(said.String(), "no value was entered") {
		t.Errorf("%v: %s", cmd.ProcessState, said)
	}
}

// TestInterruptedAtAHiddenQuestion: after Ctrl-C the terminal shows again what is typed.
func TestInterruptedAtAHiddenQuestion(t *testing.T) {
	t.Parallel()
	master, slave := terminalPair(t)
	defer func() { _ = slave.Close() }()
	cmd := putCommand(t)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, io.Discard, io.Discard
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the question", func() bool { return !echoes(master) })
	err := cmd.Process.Signal(syscall.SIGINT)
	if _ = cmd.Wait(); err != nil || !echoes(master) {
		t.Errorf("%v, %v: the terminal hides what is typed", err, cmd.ProcessState)
	}
}
