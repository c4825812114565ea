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

	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// FindOrStart returns the dev cluster of a directory. If none runs there, it starts one in the background, which keeps
// its data; a new one has a single node. It also starts the nodes of one that have all ended.
func FindOrStart(ctx context.Context, dir string, progress io.Writer) (*Control, error) {
	if err := cmp.Or(CheckDir(dir), checkFormat(Layout{dir}), os.MkdirAll(dir, 0o700)); err != nil {
		return nil, err
	}
	starting, err := lockStart(ctx, dir) // of two terminals one starts it, and the other finds it
	if err != nil {
		return nil, err
	}
	defer func() { _ = starting.Close() }()
	switch c, err := Find(ctx, dir); {
	case err == nil:
		return c, c.revive(ctx)
	case !errors.Is(err, ErrNotRunning):
		return nil, err
	}
	_, _ = fmt.Fprintf(progress, "hexrd: starting a cluster on this machine; stop it with `hexrd dev stop%s`\n", DirFlag(dir))
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	log, err := os.OpenFile(filepath.Join(dir, "dev.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.CommandContext(context.WithoutCancel(ctx), program, "dev", "--dir", dir, "--nodes", "1", "--background")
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
	if err != nil || slices.ContainsFunc(nodes, NodeInfo.hasProcess) {
		return err
	}
	return c.startNodes(ctx, nodes)
}

func (c *Control) startNodes(ctx context.Context, nodes []NodeInfo) error {
	var starting errgroup.Group
	for _, n := range nodes {
		starting.Go(func() error { _, err := c.StartNode(ctx, n.ID); return err })
	}
	return starting.Wait()
}

// awaitStarted waits for the cluster of the supervisor p. If p loses the directory to a `hexrd dev`, it waits for that one's.
func awaitStarted(ctx context.Context, p *os.Process, dir, log string) (*Control, error) {
	defer func() { _ = p.Release() }()
	for {
		exited, _ := syscall.Wait4(p.Pid, nil, syscall.WNOHANG, nil)
		if c, err := Find(ctx, dir); !errors.Is(err, ErrNotRunning) {
			return c, err
		}
		if exited == p.Pid || !sleep.For(ctx, pollInterval) {
			said, _ := bounded.ReadFile(log, bounded.StateFile)
			lines := strings.Split(strings.TrimSpace(string(said)), "\n")
			return nil, fmt.Errorf("the dev cluster did not start; %s ends with: %s", log, lines[len(lines)-1])
		}
	}
}

// Stop ends the dev cluster of a directory, and waits until it has ended.
func Stop(ctx context.Context, dir string) error {
	if !IsRunning(dir) {
		return fmt.Errorf("nothing to stop: no dev cluster is running in %s", dir)
	}
	c, err := Find(ctx, dir)
	if err == nil {
		err = c.call(ctx, http.MethodPost, "/stop", struct{}{}, &struct{}{})
	}
	if err != nil {
		return err
	}
	return AwaitStop(ctx, dir)
}
