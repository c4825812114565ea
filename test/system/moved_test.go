package system

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestAllNodesHaveMoved starts all three directories at new addresses. The nodes find each other by
// those of --join, and elect a leader.
func TestAllNodesHaveMoved(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	if _, err := c.Client("acme/bot").Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	ids := []string{"n1", "n2", "n3"}
	var addrs []string
	for _, id := range ids {
		signalNodes(t, c, "KILL", id)
		addrs = append(addrs, testcluster.FreeAddress(t))
	}
	for i, id := range ids {
		w, err := c.Serve(t.Context(), "/hexr/node/"+id)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = w.Close() }()
		own := filepath.Join(c.Dir, "nodes", id)
		cmd, out := withSocket(t, t.Context(), w, "start", "--data-dir", filepath.Join(own, "data"), "--unseal", "file:"+filepath.Join(own, "wrapper.key"),
			"--bind", addrs[i], "--join", strings.Join(addrs, ","), "--admin-socket", filepath.Join(c.Dir, id+"-moved.sock"))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		defer stopNode(t, cmd, out)
	}
	op := c.Client("/hexr/operator/ann", addrs...)
	testcluster.Until(t, "all nodes at their new addresses", func() bool {
		m, err := op.Members(t.Context())
		if err != nil || m.GetFailuresBorne() != 1 {
			return false
		}
		for i, member := range m.GetMembers() {
			if member.GetAddress() != addrs[i] {
				return false
			}
		}
		return true
	})
	if s, err := c.Client("acme/bot", addrs...).Get(t.Context(), "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
}

func stopNode(t *testing.T, cmd *exec.Cmd, out *testcluster.Buffer) {
	t.Helper()
	_ = cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); err != nil || t.Failed() {
		t.Errorf("%v: %s", err, out)
	}
}
