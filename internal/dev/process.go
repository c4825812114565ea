package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// Command is a program of a node to run.
type Command struct {
	Program   string
	Args, Env []string // Env is added to this process's own
	LogFile   string   // its output is appended there
	// Namespace is the network namespace that it runs in; nil: this process's own.
	Namespace *os.File
}

// Process is one run of a node's program. On Linux it dies with the supervisor. Its
// methods are safe for concurrent use.
type Process struct {
	cmd    *exec.Cmd
	exited chan struct{}

	mu        sync.Mutex
	stopped   bool // by SIGSTOP
	dismissed bool // Signal has asked it to exit
	err       error
}

// StartProcess runs the command.
func StartProcess(c Command) (*Process, error) {
	out, err := os.OpenFile(c.LogFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open node log: %w", err)
	}
	defer func() { _ = out.Close() }()
	cmd := exec.Command(c.Program, c.Args...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = append(append(os.Environ(), ContextEnv+"="), c.Env...)
	cmd.SysProcAttr = processAttributes()
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	started := make(chan error, 1)
	go p.run(c.Namespace, started)
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start a process: %w", err)
	}
	return p, nil
}

// run keeps its thread for the life of the child: the kernel sends Pdeathsig
// when the thread that started it ends.
func (p *Process) run(namespace *os.File, started chan<- error) {
	runtime.LockOSThread()
	if namespace == nil {
		defer runtime.UnlockOSThread()
	} else if err := enterNamespace(namespace); err != nil {
		started <- fmt.Errorf("enter the network namespace: %w", err)
		return // a thread that is not unlocked ends with its goroutine, and serves nobody else
	}
	err := p.cmd.Start()
	started <- err
	if err != nil {
		return
	}
	err = p.cmd.Wait()
	p.mu.Lock()
	p.err = err
	p.mu.Unlock()
	close(p.exited)
}

// PID of the process, also after its end.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Exited is closed once the process has ended.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Err is how the process ended; nil before, and after exit code 0.
func (p *Process) Err() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// failed reports whether the process has exited with an error that nobody asked for. A node that leaves its cluster exits without one.
func (p *Process) failed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err != nil && !p.dismissed
}

// Running reports whether the process has not ended.
func (p *Process) Running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// pollInterval is the time between two looks at something that is about to begin or end.
const pollInterval = 50 * time.Millisecond

// await returns once the process is ready. It returns an error if the process ends before, or ctx does.
func (p *Process) await(ctx context.Context, ready func() bool) error {
	for !ready() {
		if !p.Running() {
			return errors.New("the process exited")
		}
		if !sleep.For(ctx, pollInterval) {
			return errors.New("it did not respond in time")
		}
	}
	return nil
}

// status is "running", "paused" or "exited".
func (p *Process) status() string {
	if !p.Running() {
		return "exited"
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return "paused"
	}
	return "running"
}

// Stop ends the process in good order, and by force when that takes too long.
func (p *Process) Stop() { p.end(syscall.SIGTERM) }

// Quit ends the process with SIGQUIT, which makes hexrd write the stacks of its goroutines to its log.
func (p *Process) Quit() { p.end(syscall.SIGQUIT) }

// end sends a signal and waits until the process exits. It kills a process that takes too long.
func (p *Process) end(sig syscall.Signal) {
	_ = p.Signal(sig) // first, so that a paused process handles it where it stands
	_ = p.Signal(syscall.SIGCONT)
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
		_ = p.Signal(syscall.SIGKILL)
		<-p.exited
	}
}

// Signal sends a signal. Any but SIGSTOP and SIGCONT also prevents a restart, even if the process has already exited.
func (p *Process) Signal(sig syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch sig {
	case syscall.SIGSTOP:
		p.stopped = true
	case syscall.SIGCONT:
		p.stopped = false
	default:
		p.dismissed = true
	}
	if !p.Running() {
		return errors.New("the node is not running")
	}
	return p.cmd.Process.Signal(sig)
}
