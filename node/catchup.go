package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/store"
)

const (
	// A store has caught up once it applies within maxLag what the leader has applied, and until that takes longer than maxStall.
	// The gap keeps a busy node from flapping.
	maxLag, maxStall = 2 * time.Second, 5 * time.Second
	catchUpPause     = 25 * time.Millisecond
	recheckPause     = 2 * time.Second
)

// catchUp finds out whether this node's store is close behind the leader's. Lists and watches wait for the store, so they time out
// on a node that still works through what it missed.
type catchUp struct {
	members *members
	peers   Peers
	store   *store.Store
	log     *slog.Logger
	done    atomic.Bool

	warnedIn uint64 // the last term whose leader was logged as damaged; only run uses it
}

// run keeps checking, because a node can get stuck under one leader. It checks at once with a new leader, because a node that had
// none may have been cut off. The earlier result holds meanwhile, so that an election does not take every node out of its load balancer.
func (c *catchUp) run(ctx context.Context) {
	for {
		changed := c.members.leaderChanged.Next()
		pause := recheckPause
		if !c.check(ctx) {
			pause = catchUpPause
		}
		select {
		case <-time.After(pause):
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// check reports whether the store reaches the leader's in time.
func (c *catchUp) check(ctx context.Context) bool {
	leader, known := c.askLeader(ctx)
	if !known {
		return false
	}
	limit := maxLag
	if c.done.Load() {
		limit = maxStall
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c.done.Store(c.store.WaitApplied(ctx, leader.Applied) == nil)
	if !c.done.Load() && leader.CannotSendSnapshot && leader.Term != c.warnedIn {
		c.warnedIn = leader.Term
		c.log.Error("this node is behind, and the leader is too damaged to send a snapshot; if no other voter takes over, "+seeDamagedNode, "leader", leader.Id)
	}
	return c.done.Load()
}

// askLeader returns how far the leader has applied the log, once the leader has caught up itself.
func (c *catchUp) askLeader(ctx context.Context) (status *vitals.Report, known bool) {
	id, addr := c.members.Leader()
	switch id {
	case "":
		return nil, false
	case c.members.self:
		ctx, cancel := context.WithTimeout(ctx, configTimeout)
		defer cancel()
		known = c.done.Load() || c.members.CatchUp(ctx) == nil
		return &vitals.Report{Applied: c.store.State().Index}, known
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	status, err := c.peers.Status(ctx, id, addr)
	return status, err == nil && !status.CatchingUp
}
