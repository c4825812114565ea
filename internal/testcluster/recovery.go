package testcluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/server"
)

// Recover makes a stopped node the only voter, as `hexrd recover` does.
func (c *Cluster) Recover(id string) {
	c.t.Helper()
	r, err := server.OpenRecovery(c.t.Context(), c.nodes[id].config)
	if err != nil {
		c.t.Fatal(err)
	}
	// Recovery refuses while a member that waits with an empty disk is too slow to say so.
	Until(c.t, "the other members to count as lost", func() bool {
		err = r.Recover(c.t.Context(), "a test")
		return err == nil || !strings.Contains(err.Error(), "so it is not lost")
	})
	if err := errors.Join(err, r.Close()); err != nil {
		c.t.Fatal(err)
	}
}

// RecoverWithout calls lost, and then recovers the only node of a cluster with the disk that it had before: what lost
// wrote is gone, as if it had been on other nodes. It opens the recovered cluster.
func (c *Cluster) RecoverWithout(id string, lost func()) {
	c.t.Helper()
	data := c.Config(id).DataDir
	survives := filepath.Join(c.t.TempDir(), "data")
	c.Stop(id)
	if err := os.CopyFS(survives, os.DirFS(data)); err != nil {
		c.t.Fatal(err)
	}
	c.StartNode(id)
	lost()
	c.Stop(id)
	if err := errors.Join(os.RemoveAll(data), os.Rename(survives, data)); err != nil {
		c.t.Fatal(err)
	}
	c.Recover(id)
	c.StartNode(id)
	Open(c.t, c.Client("/hexr/operator/ann", id))
}

// Open lets agents into a cluster that was recovered or restored.
func Open(t testing.TB, operator *client.Client) {
	t.Helper()
	if r, err := operator.Open(t.Context()); err != nil || r.GetAlreadyOpen() {
		t.Fatalf("open the cluster: %v, %v", r, err)
	}
}

// Shares returns the recovery shares in the output of `hexrd recovery create`.
func Shares(text string) (shares []string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "hexrd-recovery-share-v1 ") {
			shares = append(shares, strings.TrimSpace(line))
		}
	}
	return shares
}
