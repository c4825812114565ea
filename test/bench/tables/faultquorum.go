package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/hexrdev/hexrd/internal/bench"
)

// quorumLoss is a way to lose two of three nodes.
type quorumLoss struct {
	signal     string
	withLeader bool
}

func quorumLosses() []quorumLoss {
	return []quorumLoss{{"KILL", true}, {"KILL", false}, {"STOP", true}, {"STOP", false}}
}

func (l quorumLoss) String() string {
	if l.withLeader {
		return "leader and follower SIG" + l.signal
	}
	return "two followers SIG" + l.signal
}

// victims returns the IDs of the two nodes. The leader comes last, so that no election can succeed between the two signals.
func (l quorumLoss) victims(nodes []bench.Node, leader int) []string {
	follower, other := nodes[(leader+1)%len(nodes)], nodes[(leader+2)%len(nodes)]
	if l.withLeader {
		other = nodes[leader]
	}
	return []string{follower.ID, other.ID}
}

// loseQuorum signals two nodes, and times a get and a put of each SDK. Each call has a client of its own, so that all four can
// begin right after the fault.
func (f *faults) loseQuorum(ctx context.Context, l quorumLoss) (err error) {
	r, err := newRun(ctx, f.options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	clients, err := r.startFaultClients(ctx, f.python, bench.Get, bench.Put)
	if err != nil {
		return err
	}
	defer clients.close()
	leader, err := bench.LeaderOf(ctx, r.nodes)
	if err != nil {
		return err
	}
	r.say("%s", l)
	for _, id := range l.victims(r.nodes, leader) {
		if err := r.signalAndWait(ctx, id, l.signal); err != nil {
			return err
		}
		defer func() { _ = r.signal(ctx, id, "KILL") }() // a cluster with paused nodes is slow to close
	}
	if err := clients.call(r.say); err != nil {
		return err
	}
	for _, c := range clients {
		if len(c.saw.Errors) == 0 {
			return fmt.Errorf("the %s succeeded, although the cluster should have no quorum", c)
		}
		f.record(fmt.Sprintf("%s, until a %s call fails", l, c.Ready), c)
		for name, count := range c.saw.Errors {
			f.quorumErrors[fmt.Sprintf("%s fails with `%s`", c, name)] += count
		}
	}
	return nil
}

// signalAndWait returns once a node has exited or is paused. After SIGSTOP, its threads can run long enough to commit another entry.
func (c *cluster) signalAndWait(ctx context.Context, id, signal string) error {
	node, err := c.Signal(ctx, id, signal)
	if err != nil || signal != "STOP" { // Signal itself waits for an exit
		return err
	}
	_, err = syscall.Wait4(node.PID, nil, syscall.WUNTRACED, nil)
	return err
}
