package server

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/durable"
)

const diskInterval = time.Second

// diskWatch knows how full this node's disk is and, on the leader, those of the voters. All of
// them store what is put through any node, so the leader decides for all what is refused.
type diskWatch struct {
	dir string
	log *slog.Logger

	own      atomic.Uint32 // space of this node's disk
	verdict  atomic.Uint32 // space that decides what this node refuses as leader
	majority atomic.Uint32 // space that a majority of the voters has; spaceCritical until this node has asked them as leader

	// voters is the state that each voter last reported. A voter that doesn't answer keeps its state, since an outage of the
	// network or of SPIRE fills no disk. Only run uses it.
	voters map[string]space
}

func newDiskWatch(dir string, log *slog.Logger) *diskWatch {
	d := &diskWatch{dir: dir, log: log, voters: map[string]space{}}
	d.verdict.Store(uint32(d.look()))
	d.majority.Store(uint32(spaceCritical))
	return d
}

// run looks at the disks every second until ctx ends.
func (d *diskWatch) run(ctx context.Context, st *status) {
	tick := time.NewTicker(diskInterval)
	defer tick.Stop()
	for {
		was := space(d.own.Load())
		own := d.look()
		verdict, majority := own, spaceCritical
		if st.node.Leads() {
			majority = majorityOf(d.votersSpace(st.nodeID, own, st.askAll(ctx)))
			verdict = leaderVerdict(was, own, majority)
		}
		d.verdict.Store(uint32(verdict))
		d.majority.Store(uint32(majority))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// leaderVerdict returns the state that decides what a leader refuses. One follower's full disk costs the cluster that follower, not its
// writes. The leader's own disk counts from its second look on, which gives it a second to hand over: clients do not retry a refusal.
func leaderVerdict(was, own, majority space) space {
	return max(min(was, own), majority)
}

// shortage is node.Config.Shortage.
func (d *diskWatch) shortage() (own, majority int) {
	return space(d.own.Load()).shortage(), space(d.majority.Load()).shortage()
}

// look returns the state of this node's disk, and logs when it has changed.
func (d *diskWatch) look() space {
	was := space(d.own.Load())
	free, total := durable.Space(d.dir)
	now := was.after(free, total)
	d.own.Store(uint32(now))
	text := map[space]string{
		spaceWarning:  "the data disk is filling up; puts will soon be refused",
		spaceLow:      "the data disk is nearly full; puts are refused if this affects the leader or a majority",
		spaceVeryLow:  "the data disk is nearly full; reads will soon be refused too",
		spaceCritical: "the data disk is full; reads, puts and backups are refused if this affects the leader or a majority",
	}[now]
	switch {
	case now > was:
		d.log.Warn(text+"; add disk space, or archive the audit log and set audit_keep", "free_bytes", free, "total_bytes", total)
	case now < was:
		d.log.Info("the data disk has more free space again", "state", now.String(), "free_bytes", free)
	}
	return now
}

// votersSpace is the states of the voters' disks.
func (d *diskWatch) votersSpace(self string, own space, answers []memberStatus) (states []space) {
	for _, a := range answers {
		id := a.Member.GetId()
		switch {
		case !a.Member.GetVoter():
			continue
		case id == self:
			states = append(states, own)
			continue
		case a.Err == nil:
			d.voters[id] = space(min(a.Value.GetDisk(), math.MaxUint8))
		}
		// A voter that has never reported counts as having room. Otherwise a leader that has just started would refuse puts.
		states = append(states, d.voters[id])
	}
	return states
}

// majorityOf returns the best state such that a majority of the disks is in that state or a better one.
func majorityOf(states []space) space {
	if len(states) == 0 {
		return spaceOK
	}
	slices.Sort(states)
	return states[len(states)/2]
}
