package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/client"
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

// DevIdentity makes an identity of the dev cluster in dir, with its files in another directory.
func DevIdentity(ctx context.Context, dir, id, into string) (client.Config, error) {
	f, err := dev.MintFiles(ctx, dir, id, into, SVIDLife)
	return client.Config{CertFile: f.Cert, KeyFile: f.Key, BundleFile: f.Bundle}, err
}

// DevAgents makes identities for many agents of the dev cluster in dir.
func DevAgents(ctx context.Context, dir, into string, many int) ([]client.Config, error) {
	agents := make([]client.Config, 0, many)
	for i := range many {
		c, err := DevIdentity(ctx, dir, fmt.Sprintf("%s/agent-%04d", Tenant, i), into)
		if err != nil {
			return nil, err
		}
		agents = append(agents, c)
	}
	return agents, nil
}
