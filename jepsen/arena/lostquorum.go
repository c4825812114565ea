package arena

import (
	"context"
	"errors"

	"github.com/hexrdev/hexrd/client"
)

// LoseQuorum drops the disks of all members but the leader, which goes on alone after `hexrd recover`. Call Settle to
// add new nodes. Callers are blocked meanwhile, so everything that was acknowledged to them is on the leader's disk.
func (c *Cluster) LoseQuorum(ctx context.Context, leader *Node) error {
	if err := c.eachCaller(ctx, (*client.Client).Block); err != nil {
		return err
	}
	return errors.Join(c.recoverAlone(ctx, leader), c.eachCaller(ctx, (*client.Client).Unblock))
}

func (c *Cluster) recoverAlone(ctx context.Context, n *Node) error {
	for _, lost := range c.Members() {
		if lost != n {
			lost.Abandon()
			lost.forget() // the recovery removes it
		}
	}
	n.Kill(false)
	if _, err := c.run(ctx, "/hexr/node/"+n.ID, append([]string{"recover", "--yes"}, n.flags()...)...); err != nil {
		return err
	}
	return c.startAndOpen(ctx, n)
}
