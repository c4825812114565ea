package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
)

const (
	// connectWait is how long one try waits for a connection. The attempts continue, but the call can then return to a node that is
	// connected, or notice that most are down. A first packet that is lost is sent again after a second.
	connectWait = 1500 * time.Millisecond
	// quorumWait is how long a call is retried while most nodes are down. It allows two tries at a node that waits two seconds
	// for a leader, or three tries of connectWait. So a caller with the addresses of three nodes gets an error within five seconds.
	quorumWait = 3600 * time.Millisecond
	// electionWait applies instead while a majority may be running. It covers several rounds of votes.
	electionWait = 12 * time.Second
)

// route is the way of one call or stream from node to node, and what its failed tries say about the cluster.
type route struct {
	client  *Client
	node    *node // of the current try
	begin   time.Time
	stayed  bool           // the current try is the second in a row at its address
	unclear bool           // the last try met what may be a firewall, or a load balancer that chose a lost node
	down    map[*node]bool // by tried address: nothing listened there at any try

	noLeader, unreached, unknownKey error // the last error of each kind
}

func (c *Client) newRoute() *route {
	c.members.spread()
	return &route{client: c, node: c.members.node(), begin: time.Now()}
}

// link returns the connection for the current try. If another node connects first, the try moves there.
func (r *route) link(ctx context.Context, p protocol) (*link, error) {
	if l := r.node.responsiveLink(p); l != nil {
		return l, nil
	}
	l, err := r.client.connect(ctx, r.node, p, connectWait)
	if err == nil && l.node != r.node {
		r.noteDown(r.node.isDown())
		r.node = l.node
	}
	return l, err
}

// failed records a try's error, and returns the error that best describes the tries so far.
func (r *route) failed(err error) error {
	reason, proven := reasonOf(err), r.node.proven.Load()
	r.unclear = reason == reasonUnreachable && !r.node.isDown()
	r.noteDown(reason == reasonUnreachable && !r.unclear)
	switch reason {
	case reasonNoLeader:
		r.noLeader = err
	case reasonUnreachable: // a node that knows no leader tells more about an outage than one that is silent
		if proven {
			r.unreached = err
		}
		return cmp.Or(r.noLeader, r.unreached, err)
	case reasonUnknownKey:
		r.unknownKey = err
	}
	if e, ok := errors.AsType[*Error](err); !ok || e.Code != codes.DeadlineExceeded {
		return err
	}
	if cfg := r.client.cfg; cfg.quorumWait < cfg.Timeout && time.Since(r.begin) >= cfg.quorumWait { // it was waiting for an election
		if r.node.isDown() { // as the search for another connection has found
			err = fromStatus(r.node.unreachable(nil))
		}
		err = cmp.Or(r.noLeader, r.unreached, err)
	}
	return cmp.Or(r.unknownKey, err) // nodes pause before they refuse a login
}

func (r *route) noteDown(down bool) {
	if r.down == nil {
		r.down = map[*node]bool{}
	}
	if wasDown, tried := r.down[r.node]; wasDown || !tried {
		r.down[r.node] = down
	}
}

// lostQuorum reports whether to give up for lack of a quorum. A node gives the same answer during an election, when it is cut
// off, and when the quorum is lost. So only a majority that is down ends a call early.
func (r *route) lostQuorum(last error) bool {
	down, wait := 0, r.client.cfg.quorumWait
	for _, n := range r.client.members.all() {
		isDown, tried := r.down[n]
		if !tried { // a race may have tried it
			isDown = n.isDown() && n.records.fellSilentAfter(r.begin)
		}
		if isDown {
			down++
		}
	}
	if down <= r.client.members.count()/2 {
		if wait = max(wait, electionWait); r.unclear {
			wait = r.client.cfg.Timeout
		}
	}
	return noQuorum(last) && time.Since(r.begin) >= wait
}

// advance chooses the node of the next try. Two kinds of address get a second try first. A node that lost its leader during the
// call soon knows the new one, while the next node may be the lost leader. And the only proven address may be a load balancer.
func (r *route) advance(last error) {
	members := r.client.members
	r.stayed = !r.stayed && (reasonOf(last) == reasonUnknown || r.node.records.mayListen() && members.dependsOn(r.node))
	if !r.stayed {
		members.leave(r.node)
		r.node = members.node()
	}
}

// giveUp ends a route whose time is over. Without it, calls that have no time for two tries would never leave a node.
func (r *route) giveUp() {
	if r.stayed {
		r.client.members.leave(r.node)
	}
}

// resumed starts the route again, once a node has served its stream.
func (r *route) resumed() {
	r.stayed = false
	r.client.members.served()
}
