package fsm_test

import (
	"bytes"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestRemovals: of two removals that the leader checked at the same time the log
// grants one, and it never grants that of the last voter.
func TestRemovals(t *testing.T) {
	b := keyCluster(t)
	b.Join("n3")
	b.Join("n4")
	b.Configure("n1", "n2", "n3")
	b.One(operID, removal("n9", 0), none)
	results := b.Do(b.Access(operID, removal("n2", 0)), b.Access(operID, removal("n3", 0)))
	b.Want(results[0], ok)
	b.Want(results[1], clash)
	b.One(nodeNamed("n3"), &fsmpb.Access{Op: &fsmpb.Access_MemberLeave{MemberLeave: &fsmpb.MemberLeave{}}}, clash)
	b.One(operID, removal("n3", 1), ok)
	b.One(operID, removal("n3", 2), none)
	b.One(operID, removal("n1", 2), clash) // n4 does not vote
	b.Configure("n1", "n4")
	b.One(operID, removal("n1", 2), ok)
}

// TestLostDisk: where nodes join without tokens, the disk that the leader found down is replaced, by the first one that
// comes. A member that was removed stays out.
func TestLostDisk(t *testing.T) {
	b := keyCluster(t)
	disk := func(n byte) []byte { return bytes.Repeat([]byte{n}, 32) }
	join := func(key, replaces []byte) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_Join{Join: &fsmpb.Join{Address: "127.0.0.1:2", AuditKey: key, Replaces: replaces}}}
	}
	n2 := nodeNamed("n2")
	b.Set("join_without_token", "false")
	b.One(n2, join(disk(1), disk(0)), clash)
	b.Set("join_without_token", "true")
	b.One(n2, join(disk(1), nil), clash)
	b.One(n2, join(disk(1), disk(9)), clash)
	b.One(n2, join(disk(1), disk(0)), ok)
	b.One(n2, join(disk(2), disk(0)), clash) // the first was quicker
	if key := b.State().Member("n2").GetAuditKey(); !bytes.Equal(key, disk(1)) {
		t.Errorf("n2 has the disk %x", key)
	}
	b.Leave("n2")
	b.One(n2, join(disk(3), disk(1)), no)
}

// TestOneCopyMoves: once a copy of a member's disk has announced its move, no other copy can take the seat.
func TestOneCopyMoves(t *testing.T) {
	b := newCluster(t)
	b.One(operID, raise(3, 1), ok)
	own, another := make([]byte, 32), bytes.Repeat([]byte{1}, 32)
	announce := func(addr string, follows, movedAt int64, disk []byte) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_MemberAnnounce{MemberAnnounce: &fsmpb.MemberAnnounce{Address: addr, Follows: follows, MovedAt: movedAt, AuditKey: disk}}}
	}
	b.One(nodeID, announce("new:1", 0, 20, own), ok)
	b.One(nodeID, announce("original:1", 0, 0, nil), clash)
	b.One(nodeID, announce("rival:1", 0, 30, own), clash)
	b.One(nodeID, announce("replaced:1", 20, 30, another), clash)
	if m := b.State().Member("n1"); m.GetAddress() != "new:1" || m.GetMovedAt() != 20 {
		t.Errorf("the member is %v", m)
	}
}
