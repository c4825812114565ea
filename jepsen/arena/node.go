package arena

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	healthPause = 50 * time.Millisecond
)

// Node is one node of the cluster, across its restarts.
type Node struct {
	ID, Address string

	c         *Cluster
	dir       string
	namespace *os.File
	workload  *dev.WorkloadServer
	health    *http.Client

	mu      sync.Mutex // guards what follows, and orders starts and signals
	program string
	args    []string
	crash   string // fault point at which the next process dies, or empty
	process *dev.Process
	wanted  bool // a process that ends is restarted
	paused  bool
	removed bool // the suite never starts the node again
	out     bool // the cluster has removed the node, too
	starts  int
	pause   time.Duration // before the next automatic restart
}

// newNode prepares a node's directory, address and identity. It starts no process.
func (c *Cluster) newNode(ctx context.Context) (*Node, error) {
	c.mu.Lock()
	c.last++
	id := "n" + strconv.Itoa(c.last)
	program := c.cfg.Program
	if c.cfg.Old != "" && !c.upgrading {
		program = c.cfg.Old
	}
	c.mu.Unlock()
	n := &Node{ID: id, c: c, program: program, dir: filepath.Join(c.cfg.Dir, "nodes", id)}
	if err := os.MkdirAll(n.Data(), 0o700); err != nil {
		return nil, fmt.Errorf("make node directory: %w", err)
	}
	if c.cfg.Mount != nil {
		if err := c.cfg.Mount(ctx, id, n.Data()); err != nil {
			return nil, fmt.Errorf("mount the disk of %s: %w", id, err)
		}
	}
	if err := n.place(ctx); err != nil {
		return nil, err
	}
	svid, err := spiffeid.FromPath(c.td, "/hexr/node/"+id)
	if err != nil {
		return nil, err
	}
	n.health = healthClient(c.authority, svid)
	n.workload, err = dev.ServeWorkload(ctx, filepath.Join(c.sockets, id), c.authority.issue(svid, c.cfg.SVIDTTL))
	return n, err
}

// place gives the node its address.
func (n *Node) place(ctx context.Context) error {
	if n.c.cfg.Network != nil {
		addr, namespace, err := n.c.cfg.Network.Add(n.machine())
		n.Address, n.namespace = net.JoinHostPort(addr.String(), strconv.Itoa(port)), namespace
		return err
	}
	var err error
	n.Address, err = n.c.ports.Free(ctx)
	return err
}

// machine names the node's directory, namespace and admin socket. Only for a clone does it differ from the ID.
func (n *Node) machine() string { return filepath.Base(n.dir) }

// Data is the node's data directory.
func (n *Node) Data() string { return filepath.Join(n.dir, "data") }

// LogFile is the file with the output of all the node's processes.
func (n *Node) LogFile() string { return filepath.Join(n.dir, "node.log") }

func (n *Node) clockFile() string { return filepath.Join(n.dir, "clock") }

// CrashAt makes the node's next process die at a point of internal/fault. Later processes are not affected. With
// POINT:N it dies when it reaches the point for the Nth time.
func (n *Node) CrashAt(point string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.crash = point
}

// SetClock sets the offset of the node's clock from the true time.
func (n *Node) SetClock(off time.Duration) error {
	tmp := n.clockFile() + ".new"
	if err := os.WriteFile(tmp, []byte(off.String()), 0o600); err != nil {
		return err
	}
	return os.Rename(tmp, n.clockFile())
}

// errRetired means that the suite will not start the node again.
var errRetired = errors.New("the node was abandoned")

// WaitHealthy returns when the node says that it is healthy.
func (n *Node) WaitHealthy(ctx context.Context) error {
	for !dev.Healthy(ctx, n.health, n.Address) {
		if n.Retired() {
			return fmt.Errorf("%s: %w", n.ID, errRetired)
		}
		if !sleep.For(ctx, healthPause) {
			return fmt.Errorf("%s does not become healthy by itself; its log is %s: %w", n.ID, n.LogFile(), ctx.Err())
		}
	}
	return nil
}

// awaitStart is WaitHealthy for a node that no fault holds back. If the deadline passes, it stops the node with SIGQUIT, so that
// the node's log has its stacks.
func (n *Node) awaitStart(ctx context.Context) error {
	err := n.WaitHealthy(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		n.end((*dev.Process).Quit)
	}
	return err
}

// Disown turns off the automatic restart of the node.
func (n *Node) Disown() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wanted = false
}

// Abandon kills a node whose disk must not be used again. The suite no longer starts it or counts it as a member. The
// cluster still does, until Remove is called.
func (n *Node) Abandon() {
	n.mu.Lock()
	n.removed = true
	n.mu.Unlock()
	n.Kill(false)
}

// forget records that the cluster has removed the node.
func (n *Node) forget() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.out = true
}

// pending reports whether the node was abandoned, but the cluster has not removed it yet.
func (n *Node) pending() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.removed && !n.out
}

// Retired reports whether the node was abandoned or removed.
func (n *Node) Retired() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.removed
}

// close ends the node.
func (n *Node) close() {
	n.Stop()
	_ = n.workload.Close()
}

// Stop ends the process in good order, and by force when that takes too long.
func (n *Node) Stop() { n.end((*dev.Process).Stop) }

func (n *Node) end(how func(*dev.Process)) {
	n.mu.Lock()
	n.wanted = false
	p := n.process
	n.mu.Unlock()
	if p != nil {
		how(p)
	}
}
