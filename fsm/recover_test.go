package fsm_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

func join(key byte, token []byte) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Join{Join: &fsmpb.Join{
		Address: "127.0.0.1:2", AuditKey: bytes.Repeat([]byte{key}, 32), TokenHash: token,
	}}}
}

func tokenFor(node string, hash byte, replace bool) (*fsmpb.Access, []byte) {
	h := bytes.Repeat([]byte{hash}, 32)
	return &fsmpb.Access{Op: &fsmpb.Access_TokenCreate{TokenCreate: &fsmpb.TokenCreate{Hash: h, NodeId: node, Ttl: 1e12, Replace: replace}}}, h
}

// TestReplacedDisk: with a token that says so, a member comes back with another audit key. The old
// key gets nothing any more, and goes on to verify what it signed.
func TestReplacedDisk(t *testing.T) {
	b := keyCluster(t)
	b.Configure("n1", "n2")
	b.Set("join_without_token", "false")
	plain, plainHash := tokenFor("n2", 1, false)
	replacing, hash := tokenFor("n2", 2, true)
	b.One(operID, plain, ok)
	b.One(operID, replacing, ok)
	n2, before := nodeNamed("n2"), b.State().Size
	b.One(n2, join(7, nil), clash)
	b.One(n2, join(7, plainHash), clash)
	b.One(nodeNamed("n3"), join(7, hash), no) // it is n2's
	b.One(n2, release(fsmpb.Key_KIND_UNSPECIFIED, 0), ok)
	b.One(n2, join(7, hash), clash) // nobody has found the old disk down
	foundDown := join(7, hash)
	foundDown.GetJoin().Replaces = b.State().Member("n2").GetAuditKey()
	b.One(n2, foundDown, ok)
	b.One(n2, join(7, hash), ok) // its answer was lost
	b.One(n2, join(8, hash), clash)
	b.One(n2, release(fsmpb.Key_KIND_UNSPECIFIED, 0), no) // the old disk's
	valid := func(size uint64) (keys []byte) {
		for _, m := range b.State().EveryJoin() {
			if m.GetId() == "n2" && fsm.WasMember(m, size) {
				keys = append(keys, m.GetAuditKey()[0])
			}
		}
		return keys
	}
	if then, now := valid(before), valid(b.State().Size); !bytes.Equal(then, []byte{0}) || !bytes.Equal(now, []byte{7}) {
		t.Errorf("keys of n2 before and after: %v, %v", then, now)
	}
	// Who was removed comes back in the same way.
	b.Leave("n2")
	b.One(n2, join(9, hash), no)
	replacing, hash = tokenFor("n2", 3, true)
	b.One(operID, replacing, ok)
	b.One(n2, join(9, hash), no) // raft still counts the old disk, and nobody has checked the quorum
	b.Configure("n1")
	b.One(n2, join(9, hash), ok)
	if m := b.State().Member("n2"); m.GetRemoved() || m.GetAuditKey()[0] != 9 {
		t.Errorf("n2 is %v", m)
	}
}

// TestRecovery: the next epoch has one member, and the row names the others. No leader takes a
// recovery from anybody.
func TestRecovery(t *testing.T) {
	b := keyCluster(t)
	b.Join("n3")
	begin := func(number uint64) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_Recover{Recover: &fsmpb.Recover{
			Epoch: &fsmpb.Epoch{Number: number, Id: make([]byte, 16)}, Reason: "fire",
		}}}
	}
	if err := b.State().Validate(b.Access(nodeID, begin(1))); err == nil || !strings.Contains(err.Error(), "hexrd recover") {
		t.Errorf("a leader takes a recovery: %v", err)
	}
	b.One(nodeID, begin(2), clash)
	b.One(operID, begin(1), no)
	b.One(nodeID, begin(1), ok)
	if e := b.State().Epoch.GetNumber(); e != 1 {
		t.Errorf("epoch %d", e)
	}
	for _, m := range b.State().Members.GetMembers() {
		if m.GetRemoved() != (m.GetId() != "n1") {
			t.Errorf("after the recovery: %v", m)
		}
	}
	b.One(nodeID, begin(1), clash)
	b.One(nodeNamed("n2"), begin(2), no)

	// From a backup any node goes on, with a new disk, and in the place of a member as well.
	for i, id := range []string{"r1", "r1", "n1"} {
		restore, key := begin(uint64(i)+2), bytes.Repeat([]byte{byte(i) + 7}, 32)
		restore.GetRecover().Member = &fsmpb.Member{Id: id, Address: "127.0.0.1:2", AuditKey: key}
		b.One(nodeNamed(id), restore, ok)
		for _, m := range b.State().Members.GetMembers() {
			if m.GetRemoved() != (m.GetId() != id) {
				t.Errorf("after %s was restored: %v", id, m)
			}
		}
		if m := b.State().Member(id); !bytes.Equal(m.GetAuditKey(), key) || !fsm.WasMember(m, b.State().Size) {
			t.Errorf("%s was restored as %v", id, m)
		}
	}
}

// TestLongDetail: a row that has no room for all lost members is still written, and says that it is shortened.
func TestLongDetail(t *testing.T) {
	b := keyCluster(t)
	for i := range 30 {
		b.Join(fmt.Sprint(strings.Repeat("n", 60), i))
	}
	b.One(nodeID, &fsmpb.Access{Op: &fsmpb.Access_Recover{Recover: &fsmpb.Recover{
		Epoch: &fsmpb.Epoch{Number: 1, Id: make([]byte, 16)}, Reason: "fire",
	}}}, ok)
	if detail := b.Machine.(*fsmtest.Model).Last.Detail; !strings.HasPrefix(detail, "fire; lost: n2, ") || !strings.HasSuffix(detail, " ...") {
		t.Error(detail)
	}
}

// TestLostMember: where nodes join without tokens, one that a recovery was without comes back with another disk, unless an
// operator removes it.
func TestLostMember(t *testing.T) {
	b := keyCluster(t)
	b.Join("n3")
	b.Set("join_without_token", "true")
	b.One(nodeID, &fsmpb.Access{Op: &fsmpb.Access_Recover{Recover: &fsmpb.Recover{
		Epoch: &fsmpb.Epoch{Number: 1, Id: make([]byte, 16)}, Reason: "fire",
	}}}, ok)
	b.Configure("n1")
	b.Leave("n3")
	b.One(nodeNamed("n3"), join(7, nil), no)
	b.One(nodeNamed("n2"), join(7, nil), ok)
	b.One(nodeNamed("n2"), join(8, nil), clash) // another machine of that name
}

// TestBackupTime: the newest backup counts, whichever ends last, and none is of the future.
func TestBackupTime(t *testing.T) {
	b := keyCluster(t)
	stored := func(time int64) *fsmpb.Access {
		return &fsmpb.Access{Op: &fsmpb.Access_BackupStored{BackupStored: &fsmpb.BackupStored{Time: time}}}
	}
	now := b.State().Time
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_BackupCreate{BackupCreate: &fsmpb.BackupCreate{}}}, ok)
	b.One(operID, stored(now-1), ok)
	b.One(operID, stored(now-2), ok)
	b.One(operID, stored(now+1e15), fsmpb.Outcome_OUTCOME_INVALID)
	b.One(audID, stored(now), no)
	if at := b.State().LastBackup; at != now-1 {
		t.Errorf("the newest backup is of %d, want %d", at, now-1)
	}
}
