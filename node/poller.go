package node

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/vitals"
)

const (
	// A leader polls more often than a follower, because it decides what the disks have room for.
	leaderPollPause   = time.Second
	followerPollPause = 2 * time.Second
	// cutOffAfter is how long a node may reach no other voter. A leader that its followers cannot reach gives way well before that.
	cutOffAfter = 30 * time.Second
)

// Vitals returns what this node knows about its own health and that of the other voters. It waits for no disk and no other node.
func (n *Node) Vitals() vitals.Table { return n.poller.table() }

// poller keeps the table of the members' health up to date.
type poller struct {
	*vitals.Inquiry
	members *members
	own     func() *vitals.Report
	log     *slog.Logger

	cutOff      atomic.Bool // the table has shown for cutOffAfter that this node is alone
	lastInTouch time.Time   // when it last did not; only run uses this
}

func (p *poller) table() vitals.Table {
	voters, _ := p.members.otherVoters()
	return vitals.Table{Self: p.own(), Others: p.Entries(voters...)}
}

// run polls after each pause, and at once when the leader changes.
func (p *poller) run(ctx context.Context) {
	p.lastInTouch = time.Now()
	for {
		leaderChanged := p.members.leaderChanged.Next()
		table := p.table()
		p.noteContact(table)
		members, pause := p.plan()
		p.Ask(table.Self, members...)
		select {
		case <-time.After(pause):
		case <-leaderChanged:
		case <-ctx.Done():
			return
		}
	}
}

// plan returns whom to ask, and how long to pause then. A leader asks all other members, and any other node asks the voters.
// A node that lags may not know yet that its leader is one of those.
func (p *poller) plan() (members []*fsmpb.Server, pause time.Duration) {
	switch id, addr := p.members.Leader(); id {
	case p.members.self:
		return slices.DeleteFunc(p.members.Servers(), func(s *fsmpb.Server) bool { return s.GetId() == id }), leaderPollPause
	case "":
	default:
		members = []*fsmpb.Server{{Id: id, Address: addr}}
	}
	voters, _ := p.members.otherVoters()
	return append(members, voters...), followerPollPause
}

func (p *poller) noteContact(table vitals.Table) {
	if !table.IsAlone() {
		p.lastInTouch = time.Now()
	}
	cutOff := time.Since(p.lastInTouch) >= cutOffAfter
	if was := p.cutOff.Swap(cutOff); cutOff && !was {
		p.log.Warn("this node has reached no other voter for 30 s, although the leader reaches it; check its outgoing connections and DNS")
	}
}
