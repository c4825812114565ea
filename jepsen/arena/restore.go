package arena

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/hexrdev/hexrd/client"
)

// Restore backs the cluster up, drops every disk, and restores the backup on a new node. Call Settle to add further
// nodes. Callers are blocked meanwhile, so everything that was acknowledged to them is in the backup.
func (c *Cluster) Restore(ctx context.Context) error {
	if err := c.eachCaller(ctx, (*client.Client).Block); err != nil {
		return err
	}
	return errors.Join(c.restore(ctx), c.eachCaller(ctx, (*client.Client).Unblock))
}

// eachCaller has an operator do something with every identity that reads and writes secrets.
func (c *Cluster) eachCaller(ctx context.Context, do func(*client.Client, context.Context, string) error) error {
	op, err := c.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	c.mu.Lock()
	var callers []string
	for id := range c.identities {
		if strings.Contains(id, "/agent/") || strings.Contains(id, "/provisioner/") {
			callers = append(callers, id)
		}
	}
	c.mu.Unlock()
	for _, id := range callers {
		if err := do(op, ctx, id); err != nil {
			return fmt.Errorf("block or unblock a caller: %w", err)
		}
	}
	return nil
}

func (c *Cluster) restore(ctx context.Context) error {
	dir, err := os.MkdirTemp(c.cfg.Dir, "backup-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	shares, file := filepath.Join(dir, "shares"), filepath.Join(dir, "cluster.backup")
	members := c.Members()
	out, err := c.run(ctx, "/hexr/operator/jepsen", "recovery", "create", "--replace", "--admin-socket", members[0].adminSocket())
	if err == nil {
		err = os.WriteFile(shares, out, 0o600)
	}
	if err == nil {
		_, err = c.run(ctx, "/hexr/operator/jepsen", "backup", "create", "--to", file)
	}
	if err != nil {
		return err
	}
	for _, n := range members {
		n.Kill(false)
	}
	n, err := c.newNode(ctx)
	if err != nil {
		return err
	}
	if _, err := c.run(ctx, "/hexr/node/"+n.ID, append([]string{"restore", file, "--shares", shares}, n.flags()...)...); err != nil {
		return errors.Join(err, n.workload.Close())
	}
	n.args = []string{"start"}
	c.mu.Lock()
	c.nodes = append(c.nodes, n)
	c.mu.Unlock()
	for _, lost := range members {
		lost.Abandon()
		lost.forget() // the restored cluster has removed them
	}
	return c.startAndOpen(ctx, n)
}

// startAndOpen starts the only node of a new epoch, and lets agents in.
func (c *Cluster) startAndOpen(ctx context.Context, n *Node) error {
	n.Upgrade() // the epoch has a feature level that the earlier binary lacks, so the nodes that join need this one too
	c.mayBeRaised.Store(true)
	if err := n.Start(); err != nil {
		return err
	}
	if err := n.awaitStart(ctx); err != nil {
		return err
	}
	_, err := c.run(ctx, "/hexr/operator/jepsen", "open")
	return err
}

// run runs a command of the binary under test with an identity.
func (c *Cluster) run(ctx context.Context, id string, args ...string) ([]byte, error) {
	socket, err := c.Identity(ctx, id)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, c.cfg.Program, args...)
	cmd.Env = append(os.Environ(), "SPIFFE_ENDPOINT_SOCKET="+socket, "HEXR_ADDR="+strings.Join(c.Addresses(), ","))
	out, err := cmd.Output()
	if failed := (*exec.ExitError)(nil); errors.As(err, &failed) {
		err = fmt.Errorf("%w: %s", err, failed.Stderr)
	}
	if err != nil {
		return nil, fmt.Errorf("hexrd %s: %w", args[0], err)
	}
	return out, nil
}
