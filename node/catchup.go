package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/store"
)

const (
	// A store has caught up once it applies within maxLag what the leader has applied, and until that takes longer than maxStall.
	// The gap keeps a busy node from flapping.
	maxLag, maxStall = 2 * time.Second, 5 * time.Second
	catchUpPause     = 25 * time.Millisecond
)

// catchUp finds out whether this node's store is close behind the leader's. Lists and watches wait for the store, so they time out
// on a node that still works through what it missed.
type catchUp struct {
	members *members
	poller  *poller
	store   *store.Store
	log     *slog.Logger
	done    atomic.Bool

	// Only run uses these.
	checked  time.Time // a report that was asked for before this is too old
	warnedIn uint64    // the last term whose leader was logged as damaged
}

// run checks each new report of the leader, because a node can get stuck under one leader. The earlier result holds while there is
// no leader, so that an election does not take every node out of its load balancer.
func (c *catchUp) run(ctx context.Context) {
	for ctx.Err() == nil {
		polled := c.poller.Changed()
		switch id, addr := c.members.Leader(); id {
		case "":
			c.checked = time.Now()
		case c.members.self:
			c.checkAsLeader(ctx)
		default:
			c.checkAgainst(ctx, &fsmpb.Server{Id: id, Address: addr})
		}
		if !c.done.Load() {
			sleep.For(ctx, catchUpPause)
			continue
		}
		select {
		case <-polled:
		case <-ctx.Done():
		}
	}
}

func (c *catchUp) checkAsLeader(ctx context.Context) {
	if !c.done.Load() {
		ctx, cancel := context.WithTimeout(ctx, configTimeout)
		defer cancel()
		c.done.Store(c.members.CatchUp(ctx) == nil)
	}
}

// checkAgainst waits for the store to reach the leader's, if the table has a new report of a leader that has caught up itself.
// A node that is behind does not wait for the next poll to bring one.
func (c *catchUp) checkAgainst(ctx context.Context, server *fsmpb.Server) {
	leader := c.poller.Entries(server)[0]
	if !leader.Answered || !leader.AskedAt.After(c.checked) || !leader.Leads() || leader.CatchingUp {
		if !c.done.Load() {
			c.poller.Ask(c.poller.own(), server)
		}
		return
	}
	limit := maxLag
	if c.done.Load() {
		limit = maxStall
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c.done.Store(c.store.WaitApplied(ctx, leader.Applied) == nil)
	c.checked = time.Now()
	if !c.done.Load() && leader.CannotSendSnapshot && leader.Term != c.warnedIn {
		c.warnedIn = leader.Term
		c.log.Error("this node is behind, and the leader is too damaged to send a snapshot; if no other voter takes over, "+seeDamagedNode, "leader", leader.Id)
	}
}
