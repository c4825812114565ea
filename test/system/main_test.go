// Package system tests the built program: nodes and commands are real processes.
//
// Each test takes the cheapest cluster that shows its claim: newTenant, startSingleNode or startCluster.
package system

import (
	"fmt"
	"os"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

var shared testcluster.Shared

func TestMain(m *testing.M) {
	if spec := os.Getenv(asFlooder); spec != "" {
		if err := runFlood(spec); err != nil {
			panic(err)
		}
		return
	}
	code := m.Run()
	if err := shared.Close(); err != nil {
		fmt.Fprintln(os.Stderr, "stop the shared cluster:", err)
		code = 1
	}
	os.Exit(code)
}

// binary returns the path of hexrd.
func binary(t testing.TB) string {
	t.Helper()
	return testcluster.Program(t)
}

// newTenant returns the shared cluster, and a tenant that no other test uses. The test must not stop the node, change
// cluster-wide state (settings, keys, members, identity rules), or rely on seeing only its own audit rows.
func newTenant(t *testing.T) (c *testcluster.Processes, tenant string) {
	t.Helper()
	return shared.Tenant(t)
}

// startSingleNode starts a cluster for a test that needs its own, but no replication.
func startSingleNode(t *testing.T) *testcluster.Processes {
	t.Helper()
	return testcluster.StartProcesses(t, dev.Config{Program: binary(t), Nodes: 1})
}

// startCluster starts three nodes with further flags.
func startCluster(t *testing.T, nodeArgs ...string) *testcluster.Processes {
	t.Helper()
	return testcluster.StartProcesses(t, dev.Config{Program: binary(t), NodeArgs: nodeArgs})
}
