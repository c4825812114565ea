package node

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/store"
)

const (
	// A node gives way at most once in giveWayEvery. After a failed transfer, it waits for giveWayRetry.
	giveWayEvery = time.Minute
	giveWayRetry = 15 * time.Second
	// maxSuccessorWrite is the slowest disk that keeps up. A call may wait for two writes: the entry in progress, and its own.
	maxSuccessorWrite = proposalTimeout / 2
)

// giveWay transfers leadership away from a leader that cannot serve, if the other voters can. Raft alone keeps any leader that sends
// heartbeats. docs/decisions/0013-sick-nodes.md has the reasons for each rule.
type giveWay struct {
	check    leaderCheck
	members  *members
	peers    peers
	store    *store.Store
	transfer func(ctx context.Context, id string) error
	log      *slog.Logger
}

func (n *Node) newGiveWay() *giveWay {
	return &giveWay{
		check:   leaderCheck{members: n.members, appends: n.appends, reached: &n.leader.reached, timeout: n.cfg.Timers.Heartbeat},
		members: n.members, peers: n.peers, store: n.store, transfer: n.Transfer, log: n.cfg.Logger,
	}
}

func (g *giveWay) run(ctx context.Context) {
	var notBefore time.Time
	warning := rate.Sometimes{Interval: time.Minute}
	for {
		// Followers get one interval to come this far, since under load they are always a little behind.
		own := PeerStatus{LastIndex: g.members.raft.Load().LastIndex(), Applied: g.store.State().Index}
		if !sleep.For(ctx, g.check.interval()) {
			return
		}
		why := g.check.look()
		if why == noSymptom || time.Now().Before(notBefore) {
			continue
		}
		successor := g.successor(ctx, own, why)
		if successor == "" {
			warning.Do(func() {
				g.log.Warn("this leader serves poorly, but too few other voters keep up to replace it; see `hexrd status`", "symptom", why)
			})
			continue
		}
		g.log.Warn("this leader serves poorly; transferring leadership", "symptom", why, "to", successor)
		notBefore = time.Now().Add(giveWayEvery)
		if err := g.transfer(ctx, successor); err != nil {
			g.log.Warn("the transfer of leadership has not finished; will retry if this node still leads", "error", err)
			notBefore = time.Now().Add(giveWayRetry)
		}
	}
}

// successor returns the voter with the quickest disk, or "" unless a majority without this node has come as far as own.
func (g *giveWay) successor(ctx context.Context, own PeerStatus, why symptom) string {
	others, majority := g.members.otherVoters()
	var fit []PeerStatus
	g.peers.askUntil(ctx, others, func(_ *fsmpb.Server, s PeerStatus) bool {
		if g.keepsUp(s, own) {
			fit = append(fit, s)
		}
		return len(fit) == majority
	})
	if len(fit) < majority {
		return ""
	}
	best := slices.MinFunc(fit, compareDisks)
	if why == slowerDisk && best.Writes.Slow > 0 { // the disks stall in turn, and leadership would circle
		return ""
	}
	return best.ID
}

// keepsUp judges a follower by its log, store and disk. Heartbeats say nothing about those.
func (g *giveWay) keepsUp(follower, leader PeerStatus) bool {
	isCurrent := follower.LastIndex >= leader.LastIndex && follower.Applied >= leader.Applied
	// A follower gets no further write while an entry is stuck, so one slow write must not count against it forever.
	isQuick := follower.Writes.Latest < max(maxSuccessorWrite, g.check.stuckFor/10)
	return !follower.Leads && isCurrent && isQuick
}

// compareDisks orders nodes by their disks, the quickest first.
func compareDisks(a, b PeerStatus) int {
	return cmp.Or(cmp.Compare(a.Writes.Slow, b.Writes.Slow), cmp.Compare(a.Writes.Latest, b.Writes.Latest))
}
