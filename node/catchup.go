package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/store"
)

const (
	// maxLag is how long a store that has caught up may take to apply what the leader has applied.
	maxLag       = 2 * time.Second
	catchUpPause = 25 * time.Millisecond
)

// catchUp finds out whether this node's store is close behind the leader's. Lists and watches wait for the store, so they time out
// on a node that still works through what it missed.
type catchUp struct {
	members *members
	peers   Peers
	store   *store.Store
	done    atomic.Bool
}

// CaughtUp reports whether this node's store has caught up since the node started, or last got a leader.
func (n *Node) CaughtUp() bool { return n.catchUp.done.Load() }

// run checks again with each new leader, because a node that had none may have been cut off. The earlier result holds meanwhile,
// so that an election does not take every node out of its load balancer.
func (c *catchUp) run(ctx context.Context) {
	for {
		changed := c.members.leaderChanged.Next()
		var again <-chan time.Time
		if !c.check(ctx) {
			again = time.After(catchUpPause)
		}
		select {
		case <-again:
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// check reports whether the store reaches the leader's within maxLag.
func (c *catchUp) check(ctx context.Context) bool {
	index, known := c.leaderIndex(ctx)
	if !known {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, maxLag)
	defer cancel()
	c.done.Store(c.store.WaitApplied(ctx, index) == nil)
	return c.done.Load()
}

// leaderIndex returns how far the leader has applied the log, once the leader has caught up itself.
func (c *catchUp) leaderIndex(ctx context.Context) (index uint64, known bool) {
	id, addr := c.members.Leader()
	switch id {
	case "":
		return 0, false
	case c.members.self:
		ctx, cancel := context.WithTimeout(ctx, configTimeout)
		defer cancel()
		known = c.done.Load() || c.members.CatchUp(ctx) == nil
		return c.store.State().Index, known
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	status, err := c.peers.Status(ctx, id, addr)
	return status.Applied, err == nil && !status.CatchingUp
}
