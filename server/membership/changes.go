package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	changeTimeout = 20 * time.Second
	// checkTimeout is shorter than a client's try. Otherwise the client gives up first, and has to say that the member
	// may have been removed.
	checkTimeout = 4 * time.Second

	transferTries = 3
)

var errTransferFailed = errors.New("leadership transfer failed: try again")

// Changes asks the leader for changes of raft's configuration. The access that decided a
// removal is in the log before. If this node leads, its own Service makes the change.
type Changes struct {
	Config
	Own interface { // this node's Service
		CheckRemoval(ctx context.Context, id string) (removed uint64, err error)
		Change(ctx context.Context, from string, req *clusterpb.ChangeRequest) error
	}
	// Fail, if not nil, stops this node when the cluster has another copy of it.
	Fail func(error)
}

// CheckRemoval asks whether the cluster can do without a member now. It returns how many were
// removed before: the rules refuse the removal if another one has come in between.
func (c Changes) CheckRemoval(ctx context.Context, id string) (removed uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	err = c.askLeader(ctx, func(leader, addr string) (err error) {
		if leader == c.NodeID {
			removed, err = c.Own.CheckRemoval(ctx, id)
		} else {
			removed, err = c.Peers.CheckRemoval(ctx, leader, addr, id)
		}
		return err
	})
	// The check changes nothing: its outcome is never unknown. One that was cut short may have taken
	// live members for dead. A node that was removed itself has its callers ask another one.
	if err != nil && (!isFinal(err) || ctx.Err() != nil || errors.Is(err, refusal.NotMember)) {
		err = refusal.NoLeader
	}
	return removed, err
}

// RemoveMember takes a node out of raft's configuration.
func (c Changes) RemoveMember(ctx context.Context, id string) error {
	err := c.change(ctx, &clusterpb.ChangeRequest{Kind: clusterpb.ChangeRequest_KIND_REMOVE, NodeId: id})
	if id == c.NodeID && errors.Is(err, refusal.NotMember) { // the leader has finished this node's removal already
		return nil
	}
	return err
}

// Transfer moves leadership to a member, or without an ID to any. It returns the new leader. Another voter can win the
// election that a transfer starts, and is then asked in turn.
func (c Changes) Transfer(ctx context.Context, id string) (leader string, err error) {
	for range transferTries {
		if leader, err = c.transferOnce(ctx, id); err != nil || id == "" || leader == id {
			return leader, err
		}
	}
	return "", errTransferFailed
}

func (c Changes) transferOnce(ctx context.Context, id string) (leader string, err error) {
	before, _ := c.Replica.Leader()
	if err := c.change(ctx, &clusterpb.ChangeRequest{Kind: clusterpb.ChangeRequest_KIND_TRANSFER, NodeId: id}); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for {
		if leader, _ := c.Replica.Leader(); leader != "" && (leader != before || leader == id) {
			return leader, nil
		}
		if !sleep.For(ctx, 20*time.Millisecond) {
			return "", errTransferFailed
		}
	}
}

func (c Changes) change(ctx context.Context, req *clusterpb.ChangeRequest) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return c.askLeader(ctx, func(leader, addr string) error {
		if leader == c.NodeID {
			return c.Own.Change(ctx, c.NodeID, req)
		}
		return c.Peers.Change(ctx, leader, addr, req)
	})
}

// askLeader asks whoever leads, until that node answers, refuses for good, or ctx ends.
func (c Changes) askLeader(ctx context.Context, ask func(id, addr string) error) error {
	for {
		var err error = refusal.NoLeader
		if id, addr := c.Replica.Leader(); id != "" {
			err = ask(id, addr)
		}
		if err == nil || isFinal(err) {
			return err
		}
		if !sleep.For(ctx, retryPause) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}
