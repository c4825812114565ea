package membership_test

import (
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// awaitAddress waits until the first node's configuration has a member at an address.
func awaitAddress(t *testing.T, c *testcluster.Cluster, id, addr string) {
	t.Helper()
	op := c.Client("/hexr/operator/ann", "n1")
	testcluster.Until(t, id+" to be known at "+addr, func() bool {
		members, _ := op.Members(t.Context())
		for _, m := range members.GetMembers() {
			if m.GetId() == id && m.GetState() != "joining" {
				return m.GetAddress() == addr
			}
		}
		return false
	})
}

// TestWrongAddressIsTakenBack: a node announces an address at which nobody reaches it. So its own log never gets that
// address, and looks right once the operator has mended the mistake.
func TestWrongAddressIsTakenBack(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	n3 := c.Config("n3")
	for _, addr := range []string{testcluster.FreeAddress(t), n3.Bind} {
		c.Stop("n3")
		n3.Advertise = addr
		c.StartNode("n3")
		awaitAddress(t, c, "n3", addr)
	}
}

// TestOnlyNodeMoves: it has no other node to tell its new address.
func TestOnlyNodeMoves(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	c.Stop("n1")
	c.Config("n1").Bind = testcluster.FreeAddress(t)
	c.StartNode("n1")
	awaitAddress(t, c, "n1", c.Addr())
}

// TestNodesSwapAddresses: raft refuses a configuration with two members at one address, and changes one member at a time.
func TestNodesSwapAddresses(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	n2, n3 := c.Config("n2"), c.Config("n3")
	ids := []string{"n1", "n2", "n3"}
	for _, id := range ids {
		c.Stop(id)
	}
	n2.Bind, n3.Bind = n3.Bind, n2.Bind
	for _, id := range ids {
		c.Config(id).Join = c.Addresses() // a majority has moved
		c.StartNode(id)
	}
	awaitAddress(t, c, "n2", n2.Bind)
	awaitAddress(t, c, "n3", n3.Bind)
}

// TestNewNodeAtAMembersAddress: a new machine has the address of a dead one, and another node ID.
func TestNewNodeAtAMembersAddress(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	c.Stop("n3")
	n4 := c.Add("n4")
	n4.Bind = c.Config("n3").Bind
	c.Invite("n4")
	n4.Join = append(n4.Join, testcluster.FreeAddress(t)) // a node that is down must not hide the answer
	waiting := open(t, c, "n4")
	waiting.says("hexrd members remove n3")
	if _, err := c.Operator.AuditCheckpoint(t.Context(), &hexrv1.CheckpointRequest{}); err != nil { // two of three sign, and not two of four
		t.Errorf("no backup can be made meanwhile: %v", err)
	}
	if err := c.Operator.RemoveMember(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	if <-waiting.done; waiting.err != nil {
		t.Fatal(waiting.err)
	}
	awaitAddress(t, c, "n4", n4.Bind)
}

// TestNodeAtAnotherMembersAddress: a node that lacks a write comes back at the address of a member that is down. If it
// asked itself for that member's vote, it would lead, and cut the write from the others' logs.
func TestNodeAtAnotherMembersAddress(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	n2, n3 := c.Config("n2"), c.Config("n3")
	c.Stop("n2")
	if _, err := c.Client("/agent/acme/bot/main").Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	c.Stop("n3")
	n2.Bind, n3.Bind = n3.Bind, n2.Bind
	c.StartNode("n2")
	op := c.Client("/hexr/operator/ann", "n2")
	testcluster.Until(t, "n2 to stand for election", func() bool {
		status, _ := op.Status(t.Context())
		return status.GetRole() == "candidate"
	})

	n3.Join = c.Addresses()
	c.StartNode("n3")
	if s, err := c.Client("/agent/acme/bot/main", "n2").Get(t.Context(), "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
	awaitAddress(t, c, "n2", n2.Bind)
	awaitAddress(t, c, "n3", n3.Bind)
	c.SameAudit()
}
