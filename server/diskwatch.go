package server

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/vitals"
)

const diskInterval = time.Second

// diskWatch knows how full this node's disk is and, on the leader, those of the voters. All of
// them store what is put through any node, so the leader decides for all what is refused.
type diskWatch struct {
	own      *vitals.Disk
	verdict  atomic.Uint32 // space that decides what this node refuses as leader
	majority atomic.Uint32 // space that a majority of the voters has; spaceCritical until this node has asked them as leader

	// voters is the state that each voter last reported. A voter that doesn't answer keeps its state, since an outage of the
	// network or of SPIRE fills no disk. Only run uses it.
	voters map[string]space
}

const spaceCritical vitals.Space = 4

func newDiskWatch(own *vitals.Disk) *diskWatch {
	d := &diskWatch{own: own, voters: map[string]space{}}
	d.verdict.Store(uint32(own.Space()))
	d.majority.Store(uint32(spaceCritical))
	return d
}

type space = vitals.Space

func (d *diskWatch) refuse(a *fsmpb.Access) fsmpb.Outcome {
	if space(d.verdict.Load()).Refuses(a) {
		return fsmpb.Outcome_OUTCOME_NO_SPACE
	}
	return 0
}

// run looks at the disks every second until ctx ends.
func (d *diskWatch) run(ctx context.Context, st *status) {
	tick := time.NewTicker(diskInterval)
	defer tick.Stop()
	for {
		was := d.own.Space()
		d.own.Look()
		own := d.own.Space()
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

func (d *diskWatch) majorityShortage() int { return space(d.majority.Load()).Shortage() }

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
		return 0
	}
	slices.Sort(states)
	return states[len(states)/2]
}
