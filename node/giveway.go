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
	// An election takes about as long as electionWrites writes to the log. Any symptom is worth one of quickElection.
	electionWrites = 10
	quickElection  = time.Second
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

	// lost is how long this leader has had symptoms while the others kept up. A minute without symptoms resets it.
	lost time.Duration
}

func (n *Node) newGiveWay() *giveWay {
	return &giveWay{
		check:   leaderCheck{members: n.members, appends: n.appends, reached: &n.leader.reached, timeout: n.cfg.Timers.Heartbeat},
		members: n.members, peers: n.peers, store: n.store, transfer: n.Transfer, log: n.cfg.Logger,
	}
}

func (g *giveWay) run(ctx context.Context) {
	var notBefore, lastSymptom time.Time
	warning := rate.Sometimes{Interval: time.Minute}
	for {
		// Followers get one interval to come this far, since under load they are always a little behind.
		r := g.members.raft.Load()
		own := PeerStatus{Term: r.CurrentTerm(), LastIndex: r.LastIndex(), Applied: g.store.State().Index}
		if !sleep.For(ctx, g.check.interval()) {
			return
		}
		why := g.check.look()
		if why == noSymptom || time.Now().Before(notBefore) {
			continue
		}
		if time.Since(lastSymptom) > time.Minute {
			g.lost = 0
		}
		lastSymptom = time.Now()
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

// successor returns the voter with the quickest disk. It returns "" unless a majority without this node keeps up with own, and would
// finish an election in less time than this leader has cost already.
func (g *giveWay) successor(ctx context.Context, own PeerStatus, why symptom) string {
	others, majority := g.members.otherVoters()
	var quick []PeerStatus
	keepingUp := 0
	g.peers.askUntil(ctx, others, func(_ *fsmpb.Server, s PeerStatus) bool {
		if keepsUp(s, own) {
			keepingUp++
			if electionWrites*s.Writes.Latest < quickElection+g.lost {
				quick = append(quick, s)
			}
		}
		return len(quick) == majority
	})
	if keepingUp >= majority {
		g.lost += g.check.interval()
	}
	if len(quick) < majority {
		return ""
	}
	best := slices.MinFunc(quick, compareDisks)
	if why == slowerDisk && best.Writes.Slow > 0 { // the disks stall in turn, and leadership would circle
		return ""
	}
	return best.ID
}

// keepsUp judges a follower by its log and store. Heartbeats say nothing about those.
func keepsUp(follower, leader PeerStatus) bool {
	follows := !follower.Leads && follower.Term <= leader.Term // a leader that waits for its disk is late to learn of a newer one
	return follows && !follower.CutOff && follower.LastIndex >= leader.LastIndex && follower.Applied >= leader.Applied
}

// compareDisks orders nodes by their disks, the quickest first. A node that reports no times comes after those known to be quick.
func compareDisks(a, b PeerStatus) int {
	const unknown = quickElection / electionWrites
	return cmp.Or(cmp.Compare(a.Writes.Slow, b.Writes.Slow), cmp.Compare(cmp.Or(a.Writes.Latest, unknown), cmp.Or(b.Writes.Latest, unknown)))
}
