package node

import (
	"context"
	"sync"
)

// leaderContext gives a follower's proposals a context that ends when another node becomes the leader. A
// leader that hangs or is cut off may never answer them, and the new one can take them at once.
type leaderContext struct {
	mu     sync.Mutex
	leader string
	ctx    context.Context
	cancel context.CancelFunc
}

// setLeader is called with every change of the leader. While nobody leads, the last leader may still answer.
func (l *leaderContext) setLeader(ctx context.Context, leader string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if leader == "" || leader == l.leader {
		return
	}
	if l.cancel != nil {
		l.cancel()
	}
	l.leader = leader
	l.ctx, l.cancel = context.WithCancel(ctx)
}

// get returns the context for proposals to a leader. If setLeader has not reported that leader yet, or has reported another one since,
// it returns ctx.
func (l *leaderContext) get(ctx context.Context, leader string) context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	if leader == l.leader {
		return l.ctx
	}
	return ctx
}
