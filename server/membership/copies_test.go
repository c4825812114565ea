package membership_test

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestLeaderRefusesTheMoveOfARunningNode: the copy may be unable to reach the original, so the leader asks too.
func TestLeaderRefusesTheMoveOfARunningNode(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 2)
	clone := c.Peers("/hexr/node/n2", c.ID())
	for _, addr := range []string{c.Config("n2").Bind, testcluster.FreeAddress(t)} {
		testcluster.Until(t, "the leader to refuse the copy", func() bool {
			leader := c.Leader()
			err := clone.Change(t.Context(), leader, c.Config(leader).Bind, &clusterpb.ChangeRequest{
				Kind: clusterpb.ChangeRequest_KIND_ADDRESS, Address: addr, Process: "another",
			})
			if err == nil {
				t.Fatal("the leader accepts the copy")
			}
			return errors.Is(err, refusal.OtherCopy)
		})
	}
}

// TestOriginalStaysOut: after a node has moved by a copy of its directory, the old machine boots again while the new one is down,
// at its old address or at yet another.
func TestOriginalStaysOut(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	c.Stop("n3")
	n3 := c.Config("n3")
	original := *n3
	n3.DataDir, n3.Bind = original.DataDir+"-copy", testcluster.FreeAddress(t)
	if err := os.CopyFS(n3.DataDir, os.DirFS(original.DataDir)); err != nil {
		t.Fatal(err)
	}
	c.StartNode("n3")
	awaitAddress(t, c, "n3", n3.Bind)
	c.Stop("n3")

	for _, original.Bind = range []string{original.Bind, testcluster.FreeAddress(t)} {
		s, err := server.Open(t.Context(), original)
		if err == nil {
			err = errors.Join(s.Wait(t.Context()), s.Close(context.WithoutCancel(t.Context())))
		}
		if !errors.Is(err, refusal.OtherCopy) {
			t.Fatalf("the original stops with %v", err)
		}
	}
}

// TestFencedDiskRecovers: the last disk of a cluster knows of a copy that took its place, and is lost.
func TestFencedDiskRecovers(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	c.Stop("n1")
	n1 := c.Config("n1")
	n1.Bind = testcluster.FreeAddress(t)
	c.StartNode("n1")
	awaitAddress(t, c, "n1", n1.Bind)
	c.Stop("n1")
	if err := os.Remove(n1.DataDir + "/last-move"); err != nil { // now the move in its log is another copy's
		t.Fatal(err)
	}
	if _, err := server.Open(t.Context(), *n1); !errors.Is(err, refusal.OtherCopy) {
		t.Fatalf("it starts with %v", err)
	}
	c.Recover("n1")
	c.StartNode("n1")
	c.Operator = c.Client("/hexr/operator/ann")
	c.Join("n2")
}
