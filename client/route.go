package client

import (
	"cmp"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
)

const (
	// quorumWait is how long a call is retried while most nodes are down. It allows two tries at a node that waits two seconds
	// for a leader, or three tries of dialTimeout. So a caller with the addresses of three nodes gets an error within five seconds.
	quorumWait = 3600 * time.Millisecond
	// electionWait applies instead while a majority may be running. It covers several rounds of votes.
	electionWait = 12 * time.Second
)

// route is the way of one call or stream from node to node, and what its failed tries say about the cluster.
type route struct {
	client  *Client
	node    *node // of the current try
	begin   time.Time
	stayed  bool // the current try is the second in a row at its address
	unclear bool // the last try met what may be a firewall, or a load balancer that chose a lost node

	down     map[*node]bool // nothing listened at this address at its last try, and no node has answered there
	answered map[*node]bool
	shedding []*node // that have shed this call

	noLeader, unreached, unknownKey error // the last error of each kind
}

func (c *Client) newRoute() route {
	c.members.spread()
	return route{client: c, node: c.members.node(), begin: time.Now()}
}

// failed records a try's error, and returns the error that best describes the tries so far.
func (r *route) failed(err error) error {
	reason, proven := reasonOf(err), r.node.proven.Load()
	r.unclear = reason == reasonUnreachable && (!proven || r.node.listens.Load())
	if r.down == nil {
		r.down, r.answered = map[*node]bool{}, map[*node]bool{}
	}
	if reason != "" && reason != reasonUnreachable { // a broken connection or handshake is no answer: a dying node causes those
		r.answered[r.node] = true
	}
	r.down[r.node] = reason == reasonUnreachable && !r.unclear && !r.answered[r.node]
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
		err = cmp.Or(r.noLeader, r.unreached, err)
	}
	return cmp.Or(r.unknownKey, err) // nodes pause before they refuse a login
}

// lostQuorum reports whether to give up for lack of a quorum. A node gives the same answer during an election, when it is cut
// off, and when the quorum is lost. So only a majority that is down ends a call early.
func (r *route) lostQuorum(last error) bool {
	down, wait := 0, r.client.cfg.quorumWait
	for _, isDown := range r.down {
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
	if reasonOf(last) == reasonClosed { // the node works, and the others would say the same
		return
	}
	members := r.client.members
	r.stayed = !r.stayed && (reasonOf(last) == reasonUnknown || r.node.listens.Load() && members.dependsOn(r.node))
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
