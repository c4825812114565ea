package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
)

const (
	// onLimit is how long a cluster with a quorum may take to answer an operator. It allows for an election, and for
	// the client's tries at nodes that are down.
	onLimit = 15 * time.Second
	// mistakeLimit bounds the wait for a change that must fail.
	mistakeLimit = 10 * time.Second
)

// mistakeFaults are operator commands at the wrong moment. The cluster must stay available, so no other fault runs
// meanwhile.
func mistakeFaults() []Fault {
	return []Fault{
		{"transfer-to-dead", Membership, 2, alone(transferredToDead)},
		{"remove-in-outage", Membership, 2, alone(removedInOutage)},
		{"join-wrong-clock", Membership, 1, alone(joinedWithWrongClock)},
	}
}

// alone wraps a fault so that it runs with no other fault, and begins when all nodes are healthy. Once begun, it
// finishes even if the run ends.
func alone(do func(context.Context, *Target, *rand.Rand) (string, error)) func(context.Context, *Target, *rand.Rand) (string, error) {
	return func(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
		t.hands.Lock()
		defer t.hands.Unlock()
		t.surroundings.Lock()
		defer t.surroundings.Unlock()
		if err := t.Cluster.Recover(ctx); err != nil {
			return "", err
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*changeLimit)
		defer cancel()
		detail, err := do(ctx, t, r)
		return detail, errors.Join(err, t.Cluster.Recover(ctx))
	}
}

// goesOn checks that the cluster is available, with a call that goes through the log.
func goesOn(ctx context.Context, t *Target) error {
	ctx, cancel := context.WithTimeout(ctx, onLimit)
	defer cancel()
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	if _, err := op.ListTokens(ctx); err != nil {
		return fmt.Errorf("%w: a cluster with a quorum answers nothing for %s: %w", ErrViolation, onLimit, err)
	}
	return nil
}

// transferredToDead hands leadership to a node that was just killed, or is halted.
func transferredToDead(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	leader := leaderOr(ctx, t, r)
	to := slices.DeleteFunc(some(t, r, len(t.Cluster.Members())), func(n *arena.Node) bool { return n == leader })[0]
	detail := to.ID + ", killed"
	if r.IntN(2) == 0 {
		to.Kill(false)
	} else if detail = to.ID + ", halted"; to.Pause() != nil {
		return detail, fmt.Errorf("%s can't be halted", to.ID)
	}
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return detail, err
	}
	defer func() { _ = op.Close() }()
	asked, cancel := context.WithTimeout(ctx, mistakeLimit)
	defer cancel()
	if _, err := op.TransferLeadership(asked, to.ID); err == nil {
		return detail, fmt.Errorf("%w: leadership is said to be with %s", ErrViolation, to.ID)
	}
	return detail, goesOn(ctx, t)
}

// removedInOutage removes random members while as many nodes are down as the cluster can tolerate. The cluster must
// refuse each removal, or stay available after it.
func removedInOutage(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	members := some(t, r, len(t.Cluster.Members()))
	down := members[:(len(members)-1)/2]
	for _, n := range down {
		n.Kill(false)
	}
	detail := names(down) + " down"
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return detail, err
	}
	defer func() { _ = op.Close() }()
	for _, n := range some(t, r, len(down)+1) {
		switch err := op.RemoveMember(ctx, n.ID); {
		case errors.Is(err, client.ErrPrecondition), errors.Is(err, client.ErrConflict):
			detail += ", " + n.ID + " stays"
		case err == nil:
			detail += ", " + n.ID + " removed"
			n.Abandon()
		default:
			return detail, fmt.Errorf("%w: a cluster with a quorum does not say whether it removes %s: %w", ErrViolation, n.ID, err)
		}
		if err := goesOn(ctx, t); err != nil {
			return detail, err
		}
	}
	return detail, nil
}

// joinedWithWrongClock lets a node with a wrong clock join a cluster of one, which has no
// other clock to compare with.
func joinedWithWrongClock(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	members := some(t, r, len(t.Cluster.Members()))
	for _, n := range members[1:] {
		if err := t.Cluster.Remove(ctx, n.ID); err != nil {
			return members[0].ID, err
		}
	}
	off := []time.Duration{-time.Hour, -2 * time.Minute, 2 * time.Minute, time.Hour}[r.IntN(4)]
	joined := make(chan error, 1)
	go func() {
		_, err := t.Cluster.Join(ctx, "", off)
		joined <- err
	}()
	id, err := second(ctx, t, members[0])
	detail := fmt.Sprintf("%s by %s, to %s", id, off, members[0].ID)
	for range 3 {
		if err == nil {
			hold(ctx, r, span{time.Second, 2 * time.Second})
			err = goesOn(ctx, t)
		}
	}
	for _, n := range t.Cluster.Members() {
		err = errors.Join(err, n.SetClock(0))
	}
	return detail, errors.Join(err, <-joined)
}

// second waits until a cluster of one has another member that answers.
func second(ctx context.Context, t *Target, first *arena.Node) (string, error) {
	op, err := t.Cluster.Operator(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = op.Close() }()
	for {
		list, err := op.Members(ctx)
		for _, m := range list.GetMembers() {
			if m.GetId() != first.ID && m.GetState() == "follower" {
				return m.GetId(), nil
			}
		}
		if err != nil || ctx.Err() != nil {
			return "", errors.Join(err, ctx.Err())
		}
		hold(ctx, nil, span{from: 100 * time.Millisecond})
	}
}
