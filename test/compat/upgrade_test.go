//go:build compat

package compat

import (
	"maps"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestRollingUpgrade upgrades three released nodes one by one under load, and takes one back on the way.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 3)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	load := startLoad(c)
	// replace keeps a node down until the others have dropped the entries that it lacks, so that it needs the leader's snapshot.
	replace := func(n *node, program string, leader *node) {
		t.Helper()
		c.lead(leader)
		n.Stop()
		status, err := c.client(operator).NodeStatus(t.Context(), leader.addr)
		check(t, err)
		for _, other := range nodes {
			testcluster.Until(t, other.id+" to compact its log", func() bool { return other == n || other.firstIndex() > status.GetLastIndex()+1 })
		}
		n.start(program)
		load.progress()
		c.auditRows()
	}

	t.Log("n1 is upgraded; both binaries apply every kind of entry, under either as leader")
	replace(n1, current(t), n2)
	c.fill("old-leads")
	c.lead(n1)
	c.fill("new-leads")
	before := c.read("new-leads")
	// An upgraded node also lists the settings that are new, so the baseline has those of a released one.
	maps.DeleteFunc(before.answers, func(question, _ string) bool { return strings.HasPrefix(question, "setting ") })
	clusterOf(n2).readSettings(before.answers)

	t.Log("a released node installs a snapshot of the upgraded one")
	replace(n3, released(t), n1)

	t.Log("n1 goes back, on the log, store and snapshot that the new binary wrote, and leads")
	n1.awaitSnapshot(n1.snapshots())
	n1.restart(released(t))
	c.lead(n1)
	c.compare("new-leads", before)

	t.Log("all are upgraded, each while it leads")
	for _, n := range nodes {
		c.lead(n)
		n.restart(current(t))
		load.progress()
		c.auditRows()
	}
	c.compare("new-leads", before)
	c.resume("old-leads")
	load.verify()
}

// lead makes a node the leader.
func (c cluster) lead(n *node) {
	c.t.Helper()
	op := c.client(operator)
	testcluster.Until(c.t, n.id+" to lead", func() bool {
		if status, err := op.NodeStatus(c.t.Context(), n.addr); err == nil && status.GetRole() == "leader" {
			return true
		}
		_, _ = op.TransferLeadership(c.t.Context(), n.id) // refused while the node catches up
		return false
	})
}
