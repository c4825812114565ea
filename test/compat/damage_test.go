//go:build compat

package compat

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestBadBlockOfAReleasedLeader: releases up to 0.8.0 send a snapshot without checking all of its blocks, and never scrub.
// Later ones find the bad block, and send the snapshot all the same.
func TestBadBlockOfAReleasedLeader(t *testing.T) {
	t.Parallel()
	c, nodes := startReleased(t, 1)
	leader := nodes[0]
	leader.Stop()
	testcluster.DamageStore(t, filepath.Join(leader.dir, "data"), testcluster.InColdFilter)
	leader.start(released(t))
	load := startLoad(c)
	leader.await("its log to be compacted", func() bool { return leader.firstIndex() > 1 })

	follower := invite(c, leader.ca, "n2")
	follower.env = append(follower.env, "HEXRD_FAULT_SCRUB=200ms")
	follower.start(testcluster.Program(t))
	if !strings.Contains(follower.output(), "copied its live rows into new tables") {
		t.Error("the follower does not say that it repaired the snapshot")
	}
	follower.Stop() // so that its next scrub has seen the snapshot's tables
	follower.start(testcluster.Program(t))
	scrubOfLeader := "not yet scrubbed"
	if strings.Contains(leader.output(), "this node has a damaged file") {
		scrubOfLeader = "damaged"
	}
	want := regexp.MustCompile(`\nn1 .* ` + scrubOfLeader + `\nn2 .* clean as of`)
	follower.await("a clean scrub", func() bool { return want.MatchString(clusterOf(follower).run(current(t), operator, "members")) })
	load.c = clusterOf(leader, follower)
	load.c.lead(follower)
	load.verify()
}
