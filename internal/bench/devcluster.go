package bench

import (
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
)

// Tenant is the one that the agents of a load belong to.
const Tenant = "bench"

// SVIDLife is longer than any bench, also one that moves the nodes' clocks by weeks.
const SVIDLife = 30 * 24 * time.Hour

// DevNodes are the nodes of a dev cluster.
func DevNodes(infos []dev.NodeInfo) []Node {
	nodes := make([]Node, 0, len(infos))
	for _, n := range infos {
		nodes = append(nodes, Node{ID: n.ID, Addr: n.Address, Admin: n.Admin})
	}
	return nodes
}

// Agent names the agent number i of a load on a dev cluster.
func Agent(i int) string { return fmt.Sprintf("%s/agent-%04d", Tenant, i) }
