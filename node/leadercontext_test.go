package node

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestProposalsEndWithTheirLeader: a follower gives up a proposal to a silent leader as soon
// as another node leads. It does not wait for the proposal's timeout.
func TestProposalsEndWithTheirLeader(t *testing.T) {
	// Not parallel: the transfer must take less than proposalTimeout.
	g := newGroup(t)
	var hanging atomic.Bool
	held, ended := make(chan struct{}), make(chan error, 1)
	g.hold = func(ctx context.Context, _ string, p *fsmpb.Proposal) {
		if len(p.GetAccesses()) > 0 && hanging.CompareAndSwap(true, false) {
			close(held)
			<-ctx.Done()
			ended <- ctx.Err()
		}
	}
	g.voters()
	first := g.leader()
	others := g.others(first.cfg.ID)
	g.until("the others to know it", func() bool {
		id, _ := g.node(others[0]).Leader()
		return id == first.cfg.ID
	})
	hanging.Store(true)
	put := make(chan error, 1)
	go func() { put <- g.put(g.node(others[0]), "k") }()
	<-held
	g.changed("another leader", func(leader *Node) error {
		if leader != first { // by itself, on a busy machine
			return nil
		}
		return first.Transfer(t.Context(), others[1])
	})
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the proposal ended with %v", err)
	}
	g.must(<-put)
}

// TestSilentLeader: a proposal that the leader leaves unanswered is given up, also where
// no other node comes to lead.
func TestSilentLeader(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	var silent atomic.Bool
	ended := make(chan struct{})
	var bounded bool
	g.hold = func(ctx context.Context, _ string, p *fsmpb.Proposal) {
		if len(p.GetAccesses()) > 0 && silent.CompareAndSwap(true, false) {
			until, ok := ctx.Deadline()
			bounded = ok && time.Until(until) <= proposalTimeout
			<-ctx.Done()
			close(ended)
		}
	}
	g.steady()
	silent.Store(true)
	g.must(g.put(g.follower(), "k"))
	if <-ended; !bounded {
		t.Error("it ended because another node came to lead, or the caller gave up")
	}
}

func TestLeaderContext(t *testing.T) {
	t.Parallel()
	var l leaderContext
	parent := t.Context()
	if l.get(parent, "n1") != parent {
		t.Error("nobody is known to lead")
	}
	l.setLeader(parent, "n1")
	first := l.get(parent, "n1")
	for _, same := range []string{"", "n1"} {
		if l.setLeader(parent, same); first.Err() != nil {
			t.Fatalf("it ended when %q led", same)
		}
	}
	if l.get(parent, "n2") != parent {
		t.Error("n2 does not lead yet")
	}
	if l.setLeader(parent, "n2"); first.Err() == nil || l.get(parent, "n2").Err() != nil {
		t.Error("n2 leads, and n1 does not")
	}
}
