//go:build compat

package compat

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestBadBlockOfAReleasedLeader checks that a current follower repairs the snapshot of a leader whose store has a bad block.
func TestBadBlockOfAReleasedLeader(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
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

// TestReleasedClientsLeaveADamagedNode: a list that meets a bad block on n1 must succeed on n2.
func TestReleasedClientsLeaveADamagedNode(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 2)
	damaged, bot := nodes[0], agent("acme", "bot/main")
	_, err := c.client(bot).Put(t.Context(), "listed", []byte("v"), client.PutOptions{})
	check(t, err)
	clusterOf(damaged).run(released(t), bot, "list") // waits until n1 has applied the put
	damaged.Stop()
	testcluster.DamageStore(t, filepath.Join(damaged.dir, "data"), testcluster.InDirectory)
	env := []string{
		client.AddrEnv + "=" + strings.Join(c.addrs, ","), client.SocketEnv + "=" + c.socket(bot),
		"PYTHONPATH=" + filepath.Join(releasedTree(t), "sdk/python/src"),
	}
	for _, list := range [][]string{
		{released(t), "list"},
		{variable(t, "HEXRD_PYTHON"), "-c", "from hexr import vault; print(*vault.list())"},
	} {
		damaged.start(current(t))
		damaged.await("a list to begin at n1", func() bool { // a client begins at a random address
			if out := run(t, env, list[0], list[1:]...); !strings.Contains(out, "listed") {
				t.Fatalf("%s listed %q", list[0], out)
			}
			return strings.Contains(damaged.output(), "request failed")
		})
		damaged.Stop()
	}
}
