package client

import (
	"cmp"
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/status"
)

// connector lets all calls that need a connection of one protocol share one race. The zero value works.
type connector struct {
	mu     sync.Mutex
	race   *race  // nil unless one is running
	rounds rounds // only the running race uses it
}

// connect returns a connection to first, or to a node that is quicker. If it stops waiting, the race continues, and its connection
// serves the next try or call.
func (c *Client) connect(ctx context.Context, first *node, p protocol, wait time.Duration) (*link, error) {
	var why error
	l, r := c.joinRace(first, p)
	if r != nil {
		select {
		case <-r.done:
			l, why = r.winner, r.failures[first]
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
	l = cmp.Or(l, first.responsiveLink(p)) // a silent one may have answered meanwhile
	switch {
	case c.ctx.Err() != nil:
		return nil, errClosed
	case l == nil:
		return nil, first.unreachable(why)
	}
	return l, nil
}

// joinRace asks for a round that begins at first, and returns its race. If a race was won since the caller chose first, it returns
// that connection instead. A closed client gets neither.
func (c *Client) joinRace(first *node, p protocol) (*link, *race) {
	k := &c.connectors[p]
	k.mu.Lock()
	defer k.mu.Unlock()
	if l := c.members.current.Load().responsiveLink(p); l != nil || c.ctx.Err() != nil {
		return l, nil
	}
	if k.race != nil {
		k.race.askForRound(first)
		return nil, k.race
	}
	ctx, cancel := context.WithCancel(c.ctx)
	r := newRace(c, p, &k.rounds, cancel)
	k.race = r
	go func() { // k.wait waits for it
		defer close(r.done)
		won := r.run(ctx, first)
		k.mu.Lock()
		defer k.mu.Unlock()
		k.race = nil
		if won != nil {
			k.rounds = rounds{}
			c.members.prefer(won.node, first) // before it has the link, since idle links to other nodes get closed
			r.winner = won.node.adopt(won.conn, p, c.replace)
		}
	}()
	return nil, r
}

func (k *connector) running() *race {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.race
}

// wait returns once no race is running. The client's context must be done.
func (k *connector) wait() {
	if r := k.running(); r != nil {
		<-r.done
	}
}
