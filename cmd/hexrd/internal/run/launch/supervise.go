package launch

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// isInit reports whether this is a container's first process. A program must not replace that one: the kernel drops every
// signal for which it has no handler, so `docker stop` would not stop a plain Python program.
func isInit() bool { return os.Getpid() == 1 }

// RunChild runs a program as a child and serves it, for a command that continues afterwards. Until the program exits, signals
// such as Ctrl-C affect only the program. It returns the program's exit code once Serve has cleaned up.
func (p Prepared) RunChild(ctx context.Context) (int, error) {
	defer signal.Reset(endingSignals...)
	ctx, exited := context.WithCancel(ctx)
	served := make(chan struct{})
	go func() { defer close(served); p.serve(ctx) }()
	defer func() { exited(); <-served }()
	return p.supervise(ctx)
}

// supervise runs a program as a child, forwards signals to it, and reaps orphans. It returns the program's exit code, or 128
// plus the signal that killed it.
func (c Child) supervise(ctx context.Context) (int, error) {
	o := order{Child: c}
	for _, sig := range endingSignals {
		if !signal.Ignored(sig) { // a handler would undo that for the program, too
			o.Signals = append(o.Signals, sig.(syscall.Signal))
		}
	}
	if c.Plan != nil {
		return runSandboxed(ctx, o)
	}
	return superviseWith(c.Command, c.Env, o.catchSignals(), fromTerminal)
}

// superviseWith forwards the given signals, except those that the program already has.
func superviseWith(command, env []string, signals <-chan os.Signal, has func(os.Signal) bool) (int, error) {
	exits := make(chan os.Signal, 1)
	signal.Notify(exits, syscall.SIGCHLD)
	var child int
	err := search(command, env, func(file string, argv, env []string) (err error) {
		child, err = syscall.ForkExec(file, argv, &syscall.ProcAttr{Env: env, Files: []uintptr{0, 1, 2}})
		return err
	})
	if err != nil {
		return 0, err
	}
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil); {
		case err != nil:
			return 0, fmt.Errorf("wait for the program: %w", err)
		case pid == child:
			return exitCode(status), nil
		case pid != 0: // an orphan, and there may be more
			continue
		}
		select {
		case <-exits:
		case sig := <-signals:
			if !has(sig) {
				_ = syscall.Kill(child, sig.(syscall.Signal))
			}
		}
	}
}

func exitCode(status syscall.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// fromTerminal reports whether the program already has the signal. A terminal sends Ctrl-C to all its foreground processes,
// and many programs skip their cleanup on a second one.
func fromTerminal(sig os.Signal) bool {
	if sig != syscall.SIGINT && sig != syscall.SIGQUIT {
		return false
	}
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer func() { _ = terminal.Close() }()
	foreground, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground == unix.Getpgrp()
}
