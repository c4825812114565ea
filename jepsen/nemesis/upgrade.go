package nemesis

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/hexrdev/hexrd/jepsen/arena"
)

func upgradeFaults() []Fault {
	return []Fault{{"upgrade-one", Upgrade, 3, upgraded}, {"roll-back-one", Upgrade, 1, rolledBack}}
}

// upgraded restarts one node with the new binary, the leader last (docs/upgrading.md). Once all have it, it raises the feature level.
func upgraded(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	n := nextOutdated(ctx, t)
	if n == nil {
		return "finish", t.Cluster.FinishUpgrade(ctx)
	}
	return restartWith(ctx, r, n, n.Upgrade)
}

// rolledBack restarts an upgraded node with the earlier binary, unless the feature level may have been raised.
func rolledBack(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	upgraded := slices.DeleteFunc(some(t, r, len(t.Cluster.Members())), (*arena.Node).Outdated)
	if len(upgraded) == 0 || !t.Cluster.MayRollBack() {
		return "none can", nil
	}
	return restartWith(ctx, r, upgraded[0], upgraded[0].RollBack)
}

// restartWith stops or kills a node, at random, and changes its binary. It then waits up to upLimit until the node is healthy.
func restartWith(ctx context.Context, r *rand.Rand, n *arena.Node, changeBinary func()) (string, error) {
	detail := n.ID
	if r.IntN(2) == 0 {
		n.Stop()
	} else {
		n.Kill(false)
		detail += ", killed"
	}
	changeBinary()
	hold(ctx, r, down)
	if err := n.Start(); err != nil {
		return detail, err
	}
	ctx, cancel := context.WithTimeout(ctx, upLimit)
	defer cancel()
	return detail, n.WaitHealthy(ctx)
}

func nextOutdated(ctx context.Context, t *Target) (next *arena.Node) {
	leader := t.Cluster.Leader(ctx)
	for _, n := range t.Cluster.Members() {
		if n.Outdated() && (next == nil || next == leader) {
			next = n
		}
	}
	return next
}
