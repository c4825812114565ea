//go:build compat

package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestNodesJoinAcrossVersions: under load, a current node joins a released leader, and a released node joins a current leader.
func TestNodesJoinAcrossVersions(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	joinAndLead(c, nodes, current(t), released(t))
}

// TestReleasedNodeCannotJoinANewCluster: a new cluster starts at a feature level that the last release lacks.
func TestReleasedNodeCannotJoinANewCluster(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, current(t), 1)
	n := invite(c, nodes[0].ca, "n2")
	n.launch(released(t))
	n.await("the refusal", func() bool { return strings.Contains(n.output(), "upgrade hexrd on it") })
	n.restart(current(t))
}

// joinAndLead adds a node for each program under load, and makes it the leader before the next one joins.
func joinAndLead(c cluster, nodes []*node, programs ...string) {
	t, load := c.t, startLoad(c)
	for _, program := range programs {
		load.progress()
		n := invite(c, nodes[0].ca, fmt.Sprint("n", len(nodes)+1))
		n.start(program)
		nodes = append(nodes, n)
		c = clusterOf(nodes...)
		op := c.client(operator)
		testcluster.Until(t, n.id+" to vote", func() bool {
			members, err := op.Members(t.Context())
			return err == nil && int(members.GetVoters()) == len(nodes)
		})
		c.lead(n)
	}
	load.progress()
	load.c = c
	load.verify()
}
