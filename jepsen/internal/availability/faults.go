package availability

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/lazyfs"
	"github.com/hexrdev/hexrd/jepsen/nemesis"
	"github.com/hexrdev/hexrd/jepsen/network"
)

// fault makes a node sick. It returns when ctx ends, or earlier. It need not undo anything, since the run heals the cluster.
type fault func(ctx context.Context, t *nemesis.Target, n *arena.Node) error

func healthy(context.Context, *nemesis.Target, *arena.Node) error { return nil }

// repeat starts a short fault once in each period.
func repeat(f fault, period time.Duration) fault {
	return func(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
		for {
			next := time.Now().Add(period)
			if err := f(ctx, t, n); err != nil || !sleep.For(ctx, time.Until(next)) {
				return err
			}
		}
	}
}

func kill(_ context.Context, _ *nemesis.Target, n *arena.Node) error {
	n.Kill(false)
	return nil
}

// crash kills the node, and lets its supervisor restart it.
func crash(_ context.Context, _ *nemesis.Target, n *arena.Node) error {
	n.Kill(true)
	return nil
}

func pause(_ context.Context, _ *nemesis.Target, n *arena.Node) error { return n.Pause() }

func pauseFor(d time.Duration) fault {
	return func(ctx context.Context, _ *nemesis.Target, n *arena.Node) error {
		if err := n.Pause(); err != nil {
			return err
		}
		sleep.For(ctx, d)
		return n.Continue()
	}
}

// withPeers puts rules on the packets that the node sends to other nodes, and on those that it gets from them.
func withPeers(out, in network.Rule) fault {
	return func(_ context.Context, t *nemesis.Target, n *arena.Node) error {
		for _, peer := range peers(t, n) {
			t.Network.Set(n.ID, peer.ID, out)
			t.Network.Set(peer.ID, n.ID, in)
		}
		return nil
	}
}

// onAllLinks puts a rule on all packets from and to the node, including those of clients.
func onAllLinks(rule network.Rule) fault {
	return func(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
		t.Network.Set(n.ID, network.Outside, rule)
		t.Network.Set(network.Outside, n.ID, rule)
		return withPeers(rule, rule)(ctx, t, n)
	}
}

// bridge cuts the node off from one peer.
func bridge(_ context.Context, t *nemesis.Target, n *arena.Node) error {
	peer := peers(t, n)[0]
	t.Network.Set(n.ID, peer.ID, network.Rule{Drop: true})
	t.Network.Set(peer.ID, n.ID, network.Rule{Drop: true})
	return nil
}

func lostAnswers(_ context.Context, t *nemesis.Target, n *arena.Node) error {
	t.Network.Set(n.ID, network.Outside, network.Rule{Drop: true})
	return nil
}

// firewall drops all packets to the node's port. The connections that the node opens still work. It sets no rule for outgoing
// packets, since that would replace another node's firewall.
func firewall(_ context.Context, t *nemesis.Target, n *arena.Node) error {
	address, err := netip.ParseAddrPort(n.Address)
	if err != nil {
		return err
	}
	closed := network.Rule{Drop: true, ToPort: address.Port()}
	t.Network.Set(network.Outside, n.ID, closed)
	for _, peer := range peers(t, n) {
		t.Network.Set(peer.ID, n.ID, closed)
	}
	return nil
}

func disk(f lazyfs.Faults) fault {
	return func(_ context.Context, t *nemesis.Target, n *arena.Node) error { return t.Disks.Set(n.ID, f) }
}

func syncs(take time.Duration) fault { return disk(lazyfs.Faults{SyncDelay: take}) }

func clockAhead(by time.Duration) fault {
	return func(_ context.Context, _ *nemesis.Target, n *arena.Node) error { return n.SetClock(by) }
}

// stall lets no sync finish for d.
func stall(d time.Duration) fault {
	return func(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
		if err := t.Disks.Set(n.ID, lazyfs.Faults{SyncDelay: d}); err != nil {
			return err
		}
		sleep.For(ctx, d)
		return t.Disks.Set(n.ID, lazyfs.Faults{})
	}
}

// hungRead blocks the reads of the store's tables. A small store is all in memory, so hungRead also rotates the value key.
// That makes each node write a new table, which it must read to apply the next entries.
func hungRead(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	if err := t.Disks.Set(n.ID, lazyfs.Faults{HungReads: ".sst"}); err != nil {
		return err
	}
	_, rotateErr := op.RotateKeys(ctx, "value") // the hung read may keep it from answering
	if !sleep.For(ctx, grace) {
		return nil
	}
	if status, err := op.NodeStatus(ctx, n.Address); err == nil && time.Since(status.GetTime().AsTime()) < grace/2 {
		return errors.Join(fmt.Errorf("no read hangs: %s still applies entries", n.ID), rotateErr)
	}
	return nil
}

// sickAgain slows the leader's disk until it gives way. It then heals the disk, makes the node lead again, and closes its port.
func sickAgain(ctx context.Context, t *nemesis.Target, n *arena.Node) error {
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	gaveWay := func(ctx context.Context) bool {
		status, err := op.NodeStatus(ctx, n.Address)
		return err == nil && status.GetLeader() != "" && status.GetLeader() != n.ID
	}
	returned := func(ctx context.Context) bool {
		leader, err := op.TransferLeadership(ctx, n.ID)
		return err == nil && leader == n.ID
	}
	return errors.Join(
		syncs(500*ms)(ctx, t, n), until(ctx, n.ID+" to give way", gaveWay),
		syncs(0)(ctx, t, n), until(ctx, n.ID+" to lead again", returned),
		firewall(ctx, t, n),
	)
}
