package server_test

import (
	"context"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestRemovedNodeEndsForGood: a node that was removed ends without an error, so that systemd does not start it again. For
// some seconds after each start it would tell operators that nobody leads.
func TestRemovedNodeEndsForGood(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	t.Run("the leader", func(t *testing.T) { removedNodeEnds(t, "n2") })
	t.Run("a follower", func(t *testing.T) { removedNodeEnds(t, "n1") }) // nobody tells it that its removal is committed
}

func removedNodeEnds(t *testing.T, leader string) {
	c := testcluster.Start(t, 1)
	cfg := c.Add("n2")
	c.Invite("n2")
	ended := make(chan error, 1)
	go func() { ended <- server.Run(t.Context(), *cfg) }()
	testcluster.Until(t, "n2 to vote", func() bool {
		m, err := c.Operator.Members(t.Context())
		return err == nil && m.GetVoters() == 2
	})
	testcluster.Until(t, leader+" to lead", func() bool {
		now, _ := c.Operator.TransferLeadership(t.Context(), leader)
		return now == leader
	})
	if err := c.Operator.RemoveMember(t.Context(), "n2"); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	again, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := server.Run(again, *cfg); err != nil || again.Err() != nil {
		t.Errorf("started again it runs on: %v, %v", err, again.Err())
	}
}

// TestInterruptedRemovalIsFinished: the log has removed a node, and nobody told raft. Raft would go on sending it
// snapshots, which hold the newest keys.
func TestInterruptedRemovalIsFinished(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	id := c.ID()
	n3 := c.Peers("/hexr/node/n3", id)
	c.Stop("n3")
	leave, err := proto.Marshal(&fsmpb.Proposal{Format: 1, NodeTime: time.Now().UnixNano(), Accesses: []*fsmpb.Access{{
		Node: "n3", Caller: "spiffe://hexr.cloud/hexr/node/n3", Svid: fsmpb.SVIDKind_SVID_KIND_NONE,
		RequestId: make([]byte, 16), Salt: make([]byte, 16), Seen: time.Now().UnixNano(),
		Op: &fsmpb.Access_MemberLeave{MemberLeave: &fsmpb.MemberLeave{}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the log to remove n3", func() bool {
		leader := c.Leader()
		_, _ = n3.Propose(t.Context(), leader, c.Config(leader).Bind, leave) // the audit says whether it worked
		return len(c.Granted("member.leave")) > 0
	})
	testcluster.Until(t, "raft to forget n3", func() bool {
		m, err := c.Operator.Members(t.Context())
		return err == nil && m.GetVoters() == 2
	})
}
