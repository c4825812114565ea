package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// member is a node of the dev cluster: its identity, and its current process.
type member struct {
	nodeState
	child
	workload *WorkloadServer
	admin    string // socket
}

func (m *member) stop() {
	if m.process != nil {
		m.process.Stop()
	}
	if m.workload != nil {
		_ = m.workload.Close()
	}
}

// AddNode adds a node that joins, and waits until it is a healthy member.
func (c *Cluster) AddNode(ctx context.Context) (NodeInfo, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m, err := c.add(ctx)
	if err != nil {
		return NodeInfo{}, err
	}
	return c.describe(m), nil
}

// add makes the next node: an operator makes the first one begin the cluster, and
// all others join with a token.
func (c *Cluster) add(ctx context.Context) (*member, error) {
	addr, err := c.ports.Free(ctx)
	if err != nil {
		return nil, err
	}
	n := nodeState{ID: fmt.Sprintf("n%d", len(c.state.Nodes)+1), Address: addr}
	if err := os.MkdirAll(c.layout.node(n.ID), 0o700); err != nil {
		return nil, fmt.Errorf("create node directory: %w", err)
	}
	first := len(c.state.Nodes) == 0
	if !first {
		if err := c.writeToken(ctx, n.ID); err != nil {
			return nil, err
		}
	}
	m, err := c.launch(ctx, n)
	if err != nil {
		return nil, err
	}
	if first {
		if err := c.begin(ctx, n); err != nil {
			if ctx.Err() == nil && (errors.Is(err, client.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded)) {
				m.process.Quit() // as in await
			}
			return nil, err
		}
	}
	if err := c.await(ctx, m, c.quorate); err != nil {
		m.process.Stop() // the next attempt reuses its ID
		return nil, err
	}
	_ = os.Remove(c.layout.token(n.ID)) // consumed
	c.state.Nodes = append(c.state.Nodes, n)
	return m, c.state.save(c.layout.state())
}

// begin makes a node the first of the cluster, as its operator.
func (c *Cluster) begin(ctx context.Context, n nodeState) error {
	c.say("initializing the cluster: hexrd init --addr %s", n.Address)
	op, err := client.Dial(ctx, client.Config{
		Addrs: []string{n.Address}, OnlyAddrs: true, Socket: c.operator.Address(), Timeout: startTimeout,
	})
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	err = op.Init(ctx, &hexrv1.InitRequest{})
	if err != nil && !errors.Is(err, client.ErrConflict) { // it has begun where a start before was cut off
		return fmt.Errorf("initialize a cluster on %s: %w; its log is %s", n.ID, err, c.layout.log(n.ID))
	}
	return nil
}

// writeToken asks the cluster, as its operator, for a join token.
func (c *Cluster) writeToken(ctx context.Context, nodeID string) error {
	op, err := c.asOperator(ctx, c.addresses())
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	token, err := op.CreateToken(ctx, nodeID, 10*time.Minute)
	if err != nil {
		return fmt.Errorf("create a join token for %s: %w", nodeID, err)
	}
	return os.WriteFile(c.layout.token(nodeID), []byte(token.GetToken()+"\n"), 0o600)
}

func (c *Cluster) asOperator(ctx context.Context, addrs []string) (*client.Client, error) {
	return client.Dial(ctx, client.Config{Addrs: addrs, Socket: c.operator.Address(), Timeout: startTimeout})
}

// launch runs the node's program with a Workload API of its own. The flags are the
// same for the first start and all later ones.
func (c *Cluster) launch(ctx context.Context, n nodeState) (*member, error) {
	args := []string{"start"}
	if members := c.addresses(); len(members) > 0 {
		args = []string{"join", strings.Join(members, ",")}
	}
	c.say("starting %s on %s: hexrd %s", n.ID, n.Address, args[0])
	m := c.nodes[n.ID]
	if m == nil {
		workload, err := c.serveIdentity(ctx, "/hexr/node/"+n.ID, n.ID+".sock", true)
		if err != nil {
			return nil, err
		}
		m = &member{nodeState: n, child: child{name: "node " + n.ID}, workload: workload}
		c.nodes[n.ID] = m
	}
	admin, err := socketPath(c.cfg.Dir, n.ID+"-admin.sock")
	if err != nil {
		return nil, err
	}
	args = append(args, "--token-file", c.layout.token(n.ID),
		"--data-dir", c.layout.data(n.ID), "--unseal", "file:"+c.layout.wrapperKey(n.ID),
		"--bind", n.Address, "--admin-socket", admin, "--auto-upgrade")
	m.admin = admin
	args = append(args, c.cfg.NodeArgs...)
	env := []string{client.SocketEnv + "=" + m.workload.Address()}
	return m, c.startChild(&m.child, Command{Args: args, Env: env, LogFile: c.layout.log(n.ID)})
}

var errStalled = errors.New("it did not start in time, and was stopped with SIGQUIT")

// await waits until a node is healthy. A node that applies nothing for too long is stopped, and leaves its stacks in its log. But it
// keeps running while quorate reports that it has too few others to become healthy.
func (c *Cluster) await(ctx context.Context, m *member, quorate func() bool) error {
	p := m.process
	for applied := uint64(0); ; {
		round, cancel := context.WithTimeoutCause(ctx, startTimeout, errStalled)
		err := p.await(round, func() bool { return Healthy(round, c.health, m.Address) })
		cancel()
		if err == nil {
			return nil
		}
		if errors.Is(context.Cause(round), errStalled) && quorate() {
			if now := c.applied(ctx, m.Address); now > applied { // it is catching up
				applied = now
				continue
			}
			p.Quit()
			err = errStalled
		}
		return fmt.Errorf("node %s: %w; its log is %s", m.ID, err, c.layout.log(m.ID))
	}
}

// applied returns the index of the last entry that a node has applied, or 0 if it does not say.
func (c *Cluster) applied(ctx context.Context, addr string) uint64 {
	op, err := client.Dial(ctx, client.Config{Addrs: []string{addr}, OnlyAddrs: true, Socket: c.operator.Address()})
	if err != nil {
		return 0
	}
	defer func() { _ = op.Close() }()
	status, _ := op.Status(ctx)
	return status.GetApplied()
}

// quorate reports whether a majority of the nodes has a process. The caller holds mu.
func (c *Cluster) quorate() bool {
	running := 0
	for _, m := range c.nodes {
		if m.process != nil && m.process.Running() {
			running++
		}
	}
	return running > len(c.nodes)/2
}

// StartNode starts a node that is not running and waits until it is healthy.
// Without a quorum that takes until others were started too, meanwhile.
func (c *Cluster) StartNode(ctx context.Context, id string) (NodeInfo, error) {
	m, err := c.startAgain(ctx, id)
	if err != nil {
		return NodeInfo{}, err
	}
	quorate := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.quorate()
	}
	if err := c.await(ctx, m, quorate); err != nil {
		return NodeInfo{}, err
	}
	return c.describe(m), nil
}

// startAgain returns a copy, because a restart may replace the process.
func (c *Cluster) startAgain(ctx context.Context, id string) (*member, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.nodes[id]
	if m == nil {
		return nil, fmt.Errorf("there is no node %q: `hexrd dev nodes` lists them", id)
	}
	if m.process.Running() {
		return nil, fmt.Errorf("node %s is running", id)
	}
	_, err := c.launch(ctx, m.nodeState)
	return new(*m), err
}

var errNoLeader = errors.New("there is no leader right now: try again in a moment")

// Signal sends a signal to a node, or to the one that leads. After one that ends
// the process it waits until it is gone.
func (c *Cluster) Signal(ctx context.Context, id, name string) (NodeInfo, error) {
	sig, ok := map[string]syscall.Signal{
		"KILL": syscall.SIGKILL, "STOP": syscall.SIGSTOP, "CONT": syscall.SIGCONT, "TERM": syscall.SIGTERM,
		"QUIT": syscall.SIGQUIT, "ABRT": syscall.SIGABRT,
	}[name]
	if !ok {
		return NodeInfo{}, fmt.Errorf("signal %q: use KILL, STOP, CONT, TERM, QUIT or ABRT", name)
	}
	if id == "leader" {
		if id = c.leader(ctx); id == "" {
			return NodeInfo{}, errNoLeader
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.nodes[id]
	if m == nil {
		return NodeInfo{}, fmt.Errorf("there is no node %q: `hexrd dev nodes` lists them", id)
	}
	if err := m.process.Signal(sig); err != nil {
		return NodeInfo{}, fmt.Errorf("node %s: %w", id, err)
	}
	if sig != syscall.SIGSTOP && sig != syscall.SIGCONT {
		select {
		case <-m.process.exited:
		case <-ctx.Done():
			return NodeInfo{}, ctx.Err()
		}
	}
	return c.describe(m), nil
}
