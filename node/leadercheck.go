package node

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// symptom says why a leader cannot serve.
type symptom string

const (
	noSymptom  symptom = ""
	stuckEntry symptom = "an entry is stuck; check the data disk"
	unreached  symptom = "no follower reaches this node; check its --advertise and the firewall"
	slowerDisk symptom = "the data disk is much slower than the followers'"
)

// leaderCheck looks for symptoms on a leader. It counts its own intervals instead of reading a clock, so a pause of the process, as
// on a sleeping laptop, is no symptom.
type leaderCheck struct {
	members *members
	appends *appendLock
	reached *atomic.Bool  // see leaderBatcher
	timeout time.Duration // raft's for heartbeats, 1 s by default

	entry                  uint64 // the holder of appends at the last look
	stuckFor, unreachedFor time.Duration
}

func (c *leaderCheck) interval() time.Duration { return c.timeout / 10 }

// look must be called once in each interval.
func (c *leaderCheck) look() symptom {
	others, majority := c.members.otherVoters()
	if !c.members.Leads() || len(others) < majority { // with one or two voters, every quorum needs this node anyway
		c.stuckFor, c.unreachedFor = 0, 0
		return noSymptom
	}
	c.stuckFor += c.interval()
	if entry := c.appends.holder(); entry == 0 || entry != c.entry {
		c.entry, c.stuckFor = entry, 0
	}
	c.unreachedFor += c.interval()
	if c.reached.Swap(false) {
		c.unreachedFor = 0
	}
	waiting := slices.DeleteFunc(others, func(s *fsmpb.Server) bool { return !c.members.raft.Load().KeepsWaiting(s.GetId()) })
	switch {
	case c.stuckFor >= 3*c.timeout:
		return stuckEntry
	case c.unreachedFor >= 2*reportInterval+c.timeout:
		return unreached
	case len(waiting) >= majority:
		return slowerDisk
	}
	return noSymptom
}
