package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/internal/durable"
)

// FindOrStart returns the dev cluster of a directory. If none runs there, it starts one in the background, which keeps
// its data; a new one has a single node. It also starts the nodes of one that have all ended.
func FindOrStart(ctx context.Context, dir string, progress io.Writer) (*Control, error) {
	if err := cmp.Or(CheckDir(dir), checkFormat(Layout{dir}), os.MkdirAll(dir, 0o700)); err != nil {
		return nil, err
	}
	starting, err := awaitLock(ctx, Layout{dir}.startLock()) // of two terminals one starts it, and the other finds it
	if err != nil {
		return nil, err
	}
	defer func() { _ = starting.Close() }()
	if isRunning(dir) {
		c, err := Find(ctx, dir)
		if err != nil {
			return nil, err
		}
		return c, c.revive(ctx)
	}
	_, _ = fmt.Fprintln(progress, "hexrd: starting a cluster on this machine; stop it with `hexrd dev stop`")
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	log, err := os.OpenFile(filepath.Join(dir, "dev.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.CommandContext(context.WithoutCancel(ctx), program, "dev", "--dir", dir, "--nodes", "1")
	cmd.Stdout, cmd.Stderr = log, log
	cmd.ExtraFiles = make([]*os.File, 253)               // nil closes a descriptor: the cluster must not keep a lock or a pipe of the user's shell
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // closing the terminal does not end it
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return awaitStarted(ctx, cmd.Process, dir, log.Name())
}

// revive starts the nodes, if all have ended.
func (c *Control) revive(ctx context.Context) error {
	nodes, err := c.Processes(ctx)
	if err != nil || slices.ContainsFunc(nodes, func(n NodeInfo) bool { return n.PID != 0 }) {
		return err
	}
	var starting errgroup.Group
	for _, n := range nodes {
		starting.Go(func() error { _, err := c.StartNode(ctx, n.ID); return err })
	}
	return starting.Wait()
}

func awaitStarted(ctx context.Context, p *os.Process, dir, log string) (*Control, error) {
	for {
		try, cancel := context.WithTimeout(ctx, time.Second)
		c, err := await(try, dir)
		cancel()
		if err == nil {
			return c, p.Release()
		}
		if ended, _ := syscall.Wait4(p.Pid, nil, syscall.WNOHANG, nil); ended == p.Pid || ctx.Err() != nil {
			said, _ := os.ReadFile(log)
			lines := strings.Split(strings.TrimSpace(string(said)), "\n")
			return nil, fmt.Errorf("the dev cluster did not start; %s ends with: %s", log, lines[len(lines)-1])
		}
	}
}

// Stop ends the dev cluster of a directory, and waits until it has ended.
func Stop(ctx context.Context, dir string) error {
	if !isRunning(dir) {
		return fmt.Errorf("nothing to stop: no dev cluster is running in %s", dir)
	}
	c, err := Find(ctx, dir)
	if err == nil {
		err = c.call(ctx, http.MethodPost, "/stop", struct{}{}, &struct{}{})
	}
	if err != nil {
		return err
	}
	lock, err := awaitLock(ctx, Layout{dir}.lock())
	if err != nil {
		return err
	}
	return lock.Close()
}

// isRunning reports whether a supervisor holds the directory.
func isRunning(dir string) bool {
	if !(Layout{dir}).wasUsed() { // locking would create the file
		return false
	}
	lock, err := lockDir(Layout{dir}.lock())
	if err == nil {
		_ = lock.Close()
	}
	return errors.Is(err, ErrRunning)
}

// awaitLock takes a lock once nobody else holds it.
func awaitLock(ctx context.Context, file string) (io.Closer, error) {
	return explainLock(durable.Await(ctx, durable.Lock, file))
}
