package arena

import (
	"context"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// Outdated reports whether the node still uses the earlier binary.
func (n *Node) Outdated() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.program != n.c.cfg.Program
}

// Upgrade makes the node's next process use the binary under test.
func (n *Node) Upgrade() {
	n.mu.Lock()
	n.program = n.c.cfg.Program
	n.mu.Unlock()
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.upgrading = true
}

// RollBack makes the node's next process use the earlier binary. The caller must have checked MayRollBack.
func (n *Node) RollBack() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.program = n.c.cfg.Old
}

// MayRollBack reports whether the cluster surely still has the earlier binary's feature level.
func (c *Cluster) MayRollBack() bool { return !c.mayBeRaised.Load() }

// FinishUpgrade raises the feature level. It fails while a member is outdated or does not answer.
func (c *Cluster) FinishUpgrade(ctx context.Context) error {
	c.mayBeRaised.Store(true)
	_, err := c.run(ctx, "/hexr/operator/jepsen", "upgrade", "finish")
	return err
}

// AwaitFinishedUpgrade repeats FinishUpgrade until it succeeds. Even after Recover, a node may still die at a crash point and restart.
func (c *Cluster) AwaitFinishedUpgrade(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, recoverLimit)
	defer cancel()
	for {
		if err := c.FinishUpgrade(ctx); err == nil || !sleep.For(ctx, time.Second) {
			return err
		}
	}
}

// UpgradeAll kills and upgrades the outdated members; Recover starts them again. An outdated node that needs a snapshot
// from an upgraded one can't catch up until then.
func (c *Cluster) UpgradeAll() {
	for _, n := range c.Members() {
		if n.Outdated() {
			n.Kill(false)
			n.Upgrade()
		}
	}
}
