//go:build compat

package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// migratedLevel is the feature level to which the leader raises an older cluster by itself.
const migratedLevel = 3

// TestMigrationOfAStoppedCluster starts today's binary on the directories of a cluster of 0.1.0.
func TestMigrationOfAStoppedCluster(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, level0Release(t), 3)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	const agents = 300 // their scopes take several entries to index
	ci := c.client(provisioner("acme"))
	for i := range agents {
		c.put(ci, "key", 1, client.PutOptions{Scope: domain + agent("acme", fmt.Sprintf("a%d/*", i))})
	}

	t.Log("the leader waits for a member that is down, and names it")
	n3.Stop()
	restartAll([]*node{n1, n2}, current(t))
	n1.await("a warning about n3", func() bool { return strings.Contains(n1.output()+n2.output(), "start or remove n3") })
	clusterOf(n1, n2).awaitLevel(0)

	t.Log("once all members answer, the cluster has the features of level 3")
	n3.start(current(t))
	c.awaitMigration(0)
	var listed string
	testcluster.Until(t, "the scopes to be indexed", func() bool {
		var err error
		listed, err = c.try(current(t), provisioner("acme"), "list", "--all-scopes")
		return err == nil
	})
	if got := strings.Count(listed, "spiffe://"); got != agents {
		t.Errorf("%d secrets are listed, want %d", got, agents)
	}

	t.Log("0.1.0 refuses a migrated directory, and leaves it usable")
	n3.Stop()
	n3.launch(level0Release(t))
	n3.await("0.1.0 to exit", func() bool { return !n3.Running() })
	if n3.Err() == nil || strings.Contains(n3.output(), "node runs") {
		t.Errorf("0.1.0 ran on a migrated directory (%v):\n%s", n3.Err(), n3.output())
	}
	n3.start(current(t))
	c.awaitMigration(0)
}

// TestMigrationInARollingUpgrade upgrades and rolls back, under load, a cluster of the last release that is still at level 0.
func TestMigrationInARollingUpgrade(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, level0Release(t), 3)
	restartAll(nodes, released(t))
	load := startLoad(c)
	load.progress()
	c.awaitLevel(0)

	t.Log("the first upgraded leader raises the level, and the released followers record the same audit row")
	n1 := nodes[0]
	n1.restart(current(t))
	c.lead(n1)
	c.awaitMigration(0)
	load.progress()

	for _, program := range []string{current(t), released(t)} {
		t.Logf("all nodes change to %s, each while it leads", program)
		for _, n := range nodes {
			c.lead(n)
			n.restart(program)
			load.progress()
		}
		c.awaitMigration(0)
	}
	c.useCommands(released(t), "after-the-rollback")
	load.verify()
}

// awaitLevel waits until every node is at this feature level.
func (c cluster) awaitLevel(level int) {
	c.t.Helper()
	op := c.client(operator)
	for _, addr := range c.addrs {
		testcluster.Until(c.t, fmt.Sprintf("level %d at %s", level, addr), func() bool {
			s, err := op.NodeStatus(c.t.Context(), addr)
			return err == nil && int(s.GetLevel()) == level
		})
	}
}

// awaitMigration waits until a cluster that began at a level has migratedLevel. If it began lower, all nodes must have the same
// single audit row for the change, in a node's name. Otherwise the level must not have changed.
func (c cluster) awaitMigration(from int) {
	t := c.t
	t.Helper()
	c.awaitLevel(max(from, migratedLevel))
	raises, want := 0, 0
	if from < migratedLevel {
		want = 1
	}
	for _, encoded := range c.auditRows() {
		row, err := audit.DecodeRow(encoded)
		check(t, err)
		if row.Operation != audit.OpSettingsSet || !strings.HasPrefix(row.Detail, "feature_level=") {
			continue
		}
		raises++
		if row.Detail != fmt.Sprint("feature_level=", migratedLevel) || row.Outcome != audit.Granted || !strings.Contains(row.Caller, "/hexr/node/") {
			t.Errorf("the migration's audit row is %+v", row)
		}
	}
	if raises != want {
		t.Errorf("%d audit rows raise the level from %d, want %d", raises, from, want)
	}
}
