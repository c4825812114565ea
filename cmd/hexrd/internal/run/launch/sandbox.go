package launch

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
)

// order is the first message to a sandbox's PID 1, and each later one is a signal for the program. PID 1 sends back only one
// byte, when it is ready.
type order struct {
	Child
	Signals []syscall.Signal // those that the user's shell does not ignore
}

// runSandboxed runs a program in a sandbox, and returns its exit code as supervise does.
func runSandboxed(ctx context.Context, o order) (int, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return 0, err
	}
	withholdDescriptors()
	control, theirs := os.NewFile(uintptr(pair[0]), "control"), os.NewFile(uintptr(pair[1]), "control")
	defer func() { _ = control.Close() }()
	host, err := o.Plan.Open(ctx, theirs)
	if err != nil {
		return 0, err
	}
	defer host.Close()
	say(o.Plan.Notices)

	runtime.LockOSThread() // bubblewrap dies with the thread that started it
	defer runtime.UnlockOSThread()
	signal.Ignore(endingSignals...) // bubblewrap inherits this. Ctrl-C would otherwise kill it, and the program with it
	err = host.Bwrap.Start()
	signals := o.catchSignals()
	if err = errors.Join(err, theirs.Close()); err != nil {
		return 0, fmt.Errorf("start bubblewrap: %w", err)
	}
	ready := make(chan bool)
	go func() { ready <- o.send(control, signals) }()
	_ = host.Bwrap.Wait()
	signal.Stop(signals)
	if close(signals); !<-ready {
		return 0, sandbox.ErrSetup
	}
	reclaimTerminal()
	say(host.Report(ctx))
	return exitCode(host.Bwrap.ProcessState.Sys().(syscall.WaitStatus)), nil
}

func (o order) catchSignals() chan os.Signal {
	signals := make(chan os.Signal, 8)
	for _, sig := range o.Signals {
		signal.Notify(signals, sig)
	}
	return signals
}

// send passes the order to PID 1, and then signals until their channel closes. It reports whether PID 1 became ready.
func (o order) send(control *os.File, signals <-chan os.Signal) bool {
	messages := gob.NewEncoder(control)
	if messages.Encode(o) != nil {
		return false
	}
	if _, err := control.Read(make([]byte, 1)); err != nil {
		return false
	}
	early := len(signals) // the terminal sent these before the program existed
	for sig := range signals {
		if early--; early >= 0 || !fromTerminal(sig) {
			_ = messages.Encode(sig.(syscall.Signal))
		}
	}
	return true
}

// withholdDescriptors lets children inherit only the standard streams. An open directory would lead out of the sandbox.
func withholdDescriptors() {
	for _, fd := range inheritedDescriptors() {
		if fd > unix.Stderr {
			unix.CloseOnExec(fd)
		}
	}
}

// reclaimTerminal takes the terminal from a process group that has exited. A shell in the sandbox cannot give it back, because
// it does not see this process's group.
func reclaimTerminal() {
	if group, err := unix.IoctlGetInt(unix.Stdin, unix.TIOCGPGRP); err == nil && errors.Is(unix.Kill(-group, 0), unix.ESRCH) {
		signal.Ignore(syscall.SIGTTOU)
		_ = unix.IoctlSetPointerInt(unix.Stdin, unix.TIOCSPGRP, unix.Getpgrp())
	}
}

func say(lines []string) {
	for _, line := range lines {
		_, _ = fmt.Fprintln(os.Stderr, "hexrd:", line)
	}
}

// IsSandboxInit reports whether this process is a sandbox's PID 1. It must then call RunSandboxInit, and exit.
func IsSandboxInit() bool { return isInit() && len(os.Args) == 2 && os.Args[1] == sandbox.InitArg }

// RunSandboxInit runs the program that the first process orders, and returns its exit code.
func RunSandboxInit(ctx context.Context) (int, error) {
	withholdDescriptors()
	control := os.NewFile(sandbox.ControlFD, "control")
	messages := gob.NewDecoder(control)
	var o order
	if err := messages.Decode(&o); err != nil {
		return 0, fmt.Errorf("read the sandbox's plan: %w", err)
	}
	o.catchSignals() // and drop them: the first process gets them too. With a handler here, the program starts with the default action
	err := o.Plan.Enter(ctx)
	if _, lost := control.Write([]byte{0}); err != nil || lost != nil {
		return 0, fmt.Errorf("connect the sandbox: %w", errors.Join(err, lost))
	}
	signals := make(chan os.Signal)
	go func() { // it lasts no longer than this process
		for sig := syscall.Signal(0); messages.Decode(&sig) == nil; {
			signals <- sig
		}
	}()
	code, err := superviseWith(o.Command, o.Env, signals, func(os.Signal) bool { return false })
	if errors.Is(err, exit.ErrNoCommand) {
		err = fmt.Errorf("%w. If it is installed outside the sandbox, add its directory with --read", err)
	}
	return code, err
}
