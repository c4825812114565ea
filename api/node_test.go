package api_test

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/server"
)

// runningNode is a node, with the test that calls it.
type runningNode struct {
	*testcluster.Cluster
	t testing.TB
}

func startNode(t *testing.T, configure ...func(id string, c *server.Config)) *runningNode {
	t.Helper()
	return &runningNode{testcluster.Start(t, 1, configure...), t}
}
