package system

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// logPipe takes a process's standard output and error. Nobody reads it until the test calls read.
type logPipe struct {
	t       *testing.T
	r, w    *os.File
	got     testcluster.Buffer
	reading sync.WaitGroup
}

func newLogPipe(t *testing.T) *logPipe {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	p := &logPipe{t: t, r: r, w: w}
	t.Cleanup(func() {
		p.closeReader()
		_ = w.Close()
		if t.Failed() {
			t.Log(p.text())
		}
	})
	return p
}

// fill leaves no room in the pipe, so that the process's first write blocks. Call it before start.
func (p *logPipe) fill() *logPipe {
	p.t.Helper()
	raw, err := p.w.SyscallConn()
	if err != nil {
		p.t.Fatal(err)
	}
	var full error
	err = raw.Control(func(fd uintptr) {
		for page := []byte(strings.Repeat("\n", os.Getpagesize())); full == nil; {
			_, full = syscall.Write(int(fd), page)
		}
	})
	if err != nil || !errors.Is(full, syscall.EAGAIN) {
		p.t.Fatal(err, full)
	}
	return p
}

func (p *logPipe) read() *logPipe {
	p.reading.Go(func() { _, _ = io.Copy(&p.got, p.r) })
	return p
}

func (p *logPipe) closeReader() *logPipe {
	_ = p.r.Close()
	p.reading.Wait()
	return p
}

func (p *logPipe) text() string { return strings.TrimSpace(p.got.String()) }

func (p *logPipe) await(text string) {
	p.t.Helper()
	testcluster.Until(p.t, "the log to say "+text, func() bool { return strings.Contains(p.text(), text) })
}

// start runs a command that writes to the pipe. Unless the command has its own attributes, it gets no terminal.
func (p *logPipe) start(cmd *exec.Cmd) *loggingProcess {
	p.t.Helper()
	cmd.Stdout, cmd.Stderr = p.w, p.w
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	}
	if err := errors.Join(cmd.Start(), p.w.Close()); err != nil {
		p.t.Fatal(err)
	}
	process := &loggingProcess{t: p.t, cmd: cmd, exited: make(chan struct{})}
	go func() { _ = cmd.Wait(); close(process.exited) }()
	p.t.Cleanup(func() { <-process.exited }) // the test's context kills it
	return process
}

type loggingProcess struct {
	t      *testing.T
	cmd    *exec.Cmd
	exited chan struct{}
}

func (p *loggingProcess) signal(sig syscall.Signal) *loggingProcess {
	p.t.Helper()
	if err := p.cmd.Process.Signal(sig); err != nil {
		<-p.exited
		p.t.Fatalf("the process has exited: %v", p.cmd.ProcessState)
	}
	return p
}

// exitsWith waits for the process, and compares its os.ProcessState as text.
func (p *loggingProcess) exitsWith(want string) {
	p.t.Helper()
	testcluster.Until(p.t, "the process to exit", func() bool {
		select {
		case <-p.exited:
			return true
		default:
			return false
		}
	})
	if got := p.cmd.ProcessState.String(); got != want {
		p.t.Errorf("%s, want %s", got, want)
	}
}

func needSIGHUP(t *testing.T) {
	t.Helper()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the tests run under nohup, so their processes ignore SIGHUP")
	}
}
