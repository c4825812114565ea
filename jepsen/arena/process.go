package arena

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	restartPause = 200 * time.Millisecond // doubles after each process that ends at once
	longestPause = 2 * time.Second
)

// Start starts the node's process unless one runs, and turns on the automatic restart. It does not wait until the node
// is healthy.
func (n *Node) Start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.removed {
		return fmt.Errorf("%s was removed", n.ID)
	}
	n.wanted = true
	if n.running() {
		return nil
	}
	return n.launch()
}

// Try starts the node's process without the automatic restart.
func (n *Node) Try() error {
	if err := n.Start(); err != nil {
		return err
	}
	n.Disown()
	return nil
}

func (n *Node) running() bool { return n.process != nil && n.process.Running() }

// flags locate the node's files and sockets, for start, recover and restore.
func (n *Node) flags() []string {
	return []string{
		"--data-dir", n.Data(), "--unseal", "file:" + filepath.Join(n.dir, "wrapper.key"), "--bind", n.Address, "--admin-socket", n.adminSocket(),
	}
}

func (n *Node) adminSocket() string { return filepath.Join(n.c.sockets, n.machine()+"-admin") }

func (n *Node) launch() error {
	args := slices.Concat(n.args, n.flags(), n.c.cfg.NodeArgs)
	p, err := dev.StartProcess(dev.Command{
		Program: n.program, Args: args, LogFile: n.LogFile(), Namespace: n.namespace,
		Env: []string{
			"SPIFFE_ENDPOINT_SOCKET=" + n.workload.Address(), "HEXRD_FAULT_CLOCK=" + n.clockFile(), "HEXRD_FAULT_CRASH=" + n.crash,
			"HEXRD_FAULT_SCRUB=1s", // no fault here damages a file, so check.Logs treats any finding as a false alarm
		},
	})
	if err != nil {
		return err
	}
	n.process, n.paused, n.crash = p, false, ""
	n.starts++
	begun := time.Now()
	n.c.wg.Go(func() { n.supervise(p, begun) })
	return nil
}

// supervise starts the next process when this one has ended, as long as one is
// wanted.
func (n *Node) supervise(p *dev.Process, begun time.Time) {
	<-p.Exited()
	n.mu.Lock()
	again := n.wanted
	n.pause = min(2*max(n.pause, restartPause/2), longestPause)
	if time.Since(begun) > longestPause {
		n.pause = restartPause
	}
	pause := n.pause
	n.mu.Unlock()
	if !again {
		return
	}
	if n.c.cfg.Exited != nil {
		n.c.cfg.Exited(n.ID, p.Err())
	}
	time.Sleep(pause)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.wanted && n.process == p {
		if err := n.launch(); err != nil && n.c.cfg.Exited != nil {
			n.c.cfg.Exited(n.ID, err)
		}
	}
}

// Kill ends the process with SIGKILL, and waits until it is gone. If again is set, the supervisor restarts it;
// otherwise the node stays down until Start.
func (n *Node) Kill(again bool) {
	n.mu.Lock()
	n.wanted = n.wanted && again
	p := n.process
	if p != nil {
		_ = p.Signal(syscall.SIGKILL) // fails only if the process has already ended
	}
	n.mu.Unlock()
	if p != nil {
		<-p.Exited()
	}
}

// Pause suspends the process with SIGSTOP.
func (n *Node) Pause() error { return n.signal(syscall.SIGSTOP, true) }

// Continue lets a paused process go on.
func (n *Node) Continue() error { return n.signal(syscall.SIGCONT, false) }

func (n *Node) signal(sig syscall.Signal, paused bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.running() || n.paused == paused {
		return nil
	}
	n.paused = paused
	return n.process.Signal(sig)
}

// Running reports whether the node has a process, paused or not.
func (n *Node) Running() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running()
}

// Starts is how often a process of the node was started.
func (n *Node) Starts() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.starts
}
