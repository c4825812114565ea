package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// An attempt has a head start before the next one begins. It doubles with each attempt that is replaced.
	firstHeadStart, maxHeadStart = 300 * time.Millisecond, 3 * time.Second
	// A node that has accepted the connection is more often busy than hung, and a fleet's second attempts would make all nodes
	// busier. So its head start is this many times longer.
	busyFactor = 5
	// attemptLimit is how long an attempt may take. Its lookup does not count.
	attemptLimit = 20 * time.Second
)

// race makes one connection, and does not take a slow node for a dead one: a short timer starts a second attempt, but does not end
// the first. Further targets get their turn in place of the second attempt. The first attempt to finish wins.
//
// A round gives each target one turn. Another round follows only if a call asks for it.
type race struct {
	client   *Client
	protocol protocol
	cancel   context.CancelFunc
	asked    chan *node    // holds the first address of the next round
	done     chan struct{} // closed once winner and failures are final
	winner   *link         // nil if every attempt failed
	failures map[*node]error

	// Only run uses the rest. An address moves through the first four fields in order.
	addresses []*node
	lookups   map[*node]bool
	targets   []target
	attempts  []*attempt // at most two, the older first

	rounds    *rounds
	headStart time.Duration
	nextTurn  <-chan time.Time // nil: the next turn is due
	turnOf    *node            // the address whose lookup has the head start; nil: an attempt has it
	found     chan lookup
	finished  chan *attempt
	running   sync.WaitGroup
}

type lookup struct {
	node    *node
	records []string
	err     error
}

type attempt struct {
	target
	began  time.Time
	cancel context.CancelFunc
	conn   net.Conn
	err    error
}

func newRace(c *Client, p protocol, past *rounds, cancel context.CancelFunc) *race {
	return &race{
		client: c, protocol: p, cancel: cancel, asked: make(chan *node, 1), done: make(chan struct{}), failures: map[*node]error{},
		lookups: map[*node]bool{}, rounds: past, headStart: firstHeadStart, found: make(chan lookup), finished: make(chan *attempt),
	}
}

func (r *race) askForRound(first *node) {
	select {
	case r.asked <- first:
	default:
	}
}

// run returns the first attempt that connects, or nil once nothing is left to wait for. r.cancel must cancel ctx.
func (r *race) run(ctx context.Context, first *node) *attempt {
	defer r.running.Wait()
	defer r.cancel()
	r.beginRound(first)
	for len(r.addresses)+len(r.lookups)+len(r.targets)+len(r.attempts) > 0 {
		var nextRound <-chan *node
		switch {
		case r.nextTurn != nil:
		case len(r.targets) > 0:
			r.beginAttempt(ctx)
		case len(r.addresses) > 0:
			r.beginLookup(ctx)
		default:
			nextRound = r.asked
		}
		select {
		case <-r.nextTurn:
			r.endTurn()
		case first := <-nextRound:
			r.beginRound(first)
		case l := <-r.found:
			r.endLookup(l)
		case a := <-r.finished:
			if a.err == nil {
				return a
			}
			if r.dropAttempt(a) {
				r.failures[a.node] = a.err
			}
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// endTurn makes the next turn due, unless a busy node is still within its longer head start.
func (r *race) endTurn() {
	r.nextTurn = nil
	if len(r.attempts) == 0 {
		return
	}
	newest := r.attempts[len(r.attempts)-1]
	left := min(busyFactor*r.headStart, maxHeadStart) - time.Since(newest.began)
	if left > 0 && newest.node.records.hasAccepted(newest.record) {
		r.nextTurn = time.After(left)
	}
}

// beginRound leaves out the nodes that are connected, since the client has left those for a reason.
func (r *race) beginRound(first *node) {
	r.addresses = slices.DeleteFunc(r.client.members.round(first), func(n *node) bool {
		return r.lookups[n] || n.responsiveLink(r.protocol) != nil
	})
	if pause := r.rounds.begin(); pause > 0 {
		r.nextTurn = time.After(pause)
	}
}

// beginLookup gives a lookup a head start too. It costs no node anything, so it is never replaced.
func (r *race) beginLookup(ctx context.Context) {
	n := r.addresses[0]
	r.addresses, r.lookups[n] = r.addresses[1:], true
	r.nextTurn, r.turnOf = time.After(firstHeadStart), n
	r.running.Go(func() {
		records, err := r.client.lookUp(ctx, n.addr)
		select {
		case r.found <- lookup{n, records, err}:
		case <-ctx.Done():
		}
	})
}

func (r *race) endLookup(l lookup) {
	delete(r.lookups, l.node)
	for _, record := range l.node.records.update(l.records, l.err) {
		r.targets = append(r.targets, target{l.node, record, r.protocol})
	}
	if r.turnOf == l.node {
		r.nextTurn = nil
	}
}

func (r *race) beginAttempt(ctx context.Context) {
	if len(r.attempts) == 2 {
		r.dropAttempt(r.attempts[1])
		r.headStart = min(2*r.headStart, maxHeadStart)
	}
	limited, cancel := context.WithTimeout(ctx, attemptLimit)
	a := &attempt{target: r.targets[0], began: time.Now(), cancel: cancel}
	if len(r.attempts) == 0 || r.attempts[0].target != a.target { // the older attempt may have got further
		a.node.records.note(a.record, errTimedOut) // until something accepts the connection
	}
	r.targets, r.attempts = r.targets[1:], append(r.attempts, a)
	r.nextTurn, r.turnOf = time.After(r.headStart), nil
	r.running.Go(func() {
		a.run(limited)
		select {
		case r.finished <- a:
		case <-ctx.Done():
			if a.err == nil {
				_ = a.conn.Close()
			}
		}
	})
}

// dropAttempt gives an attempt's place to the next target at once. It returns false if the attempt was replaced before.
func (r *race) dropAttempt(a *attempt) bool {
	a.cancel()
	i := slices.Index(r.attempts, a)
	if i >= 0 {
		r.attempts, r.nextTurn = slices.Delete(r.attempts, i, i+1), nil
	}
	return i >= 0
}

func (a *attempt) run(ctx context.Context) {
	a.conn, a.err = a.node.dial(ctx, a.target)
	if !errors.Is(ctx.Err(), context.Canceled) { // that says nothing about the node
		a.node.records.note(a.record, a.err)
	}
}
