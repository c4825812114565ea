package dev

import (
	"context"
	"errors"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	maxRestarts  = 10          // in a row
	restartPause = time.Second // before the first, and twice as long before each further one
	stableRun    = time.Minute // a process that ran this long gets a new budget
)

var errOverruled = errors.New("a command has started or stopped the process meanwhile")

// child is a node or a broker. Cluster.mu guards its process.
type child struct {
	name    string
	process *Process // the latest; nil until one has started
}

// startChild gives a child a new process, and supervises that if Config.Restart is set. The caller holds c.mu.
func (c *Cluster) startChild(ch *child, cmd Command) error {
	p, err := c.startProcess(cmd)
	if err != nil {
		return err
	}
	ch.process = p
	if c.cfg.Restart && c.lifetime.Err() == nil {
		c.supervising.Go(func() { c.supervise(c.lifetime, ch, cmd, p) })
	}
	return nil
}

// supervise restarts a process whenever it fails, until the budget is spent or a command takes over.
func (c *Cluster) supervise(ctx context.Context, ch *child, cmd Command, p *Process) {
	for restarts := 0; ; restarts++ {
		started := time.Now()
		if <-p.Exited(); !p.failed() { // Close stops every process
			return
		}
		if time.Since(started) >= c.stableRun {
			restarts = 0
		}
		if restarts == maxRestarts {
			c.say("%s stays down after %d restarts; its log is %s", ch.name, restarts, cmd.LogFile)
			return
		}
		pause := c.restartPause << restarts
		c.say("%s failed (%v), and restarts in %s; its log is %s", ch.name, p.Err(), pause, cmd.LogFile)
		if !sleep.For(ctx, pause) {
			return
		}
		switch next, err := c.restart(ctx, ch, cmd, p); {
		case err == nil:
			p = next
		case errors.Is(err, errOverruled), ctx.Err() != nil:
			return
		default:
			c.say("%s did not start: %v", ch.name, err)
		}
	}
}

// restart replaces a failed process. It waits for a backup, during which no node may run.
func (c *Cluster) restart(ctx context.Context, ch *child, cmd Command, old *Process) (*Process, error) {
	starting, err := lockStart(ctx, c.cfg.Dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = starting.Close() }()
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch.process != old || !old.failed() {
		return nil, errOverruled
	}
	p, err := c.startProcess(cmd)
	if err == nil {
		ch.process = p
	}
	return p, err
}
