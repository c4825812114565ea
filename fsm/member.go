package fsm

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func (x *access) memberPromote(op *fsmpb.MemberPromote) *fsmpb.Result {
	x.detail = op.GetNodeId()
	if !x.st.IsMember(op.GetNodeId()) {
		return notFound()
	}
	return granted()
}

func (x *access) memberTransfer(op *fsmpb.MemberTransfer) *fsmpb.Result {
	x.detail = op.GetNodeId()
	if op.GetNodeId() != "" && !x.st.IsMember(op.GetNodeId()) {
		return because(notFound(), fsmpb.Reason_REASON_NO_MEMBER)
	}
	return granted()
}

func (x *access) memberRemove(op *fsmpb.MemberRemove) *fsmpb.Result {
	return x.remove(op.GetNodeId(), op.GetRemoved())
}

func (x *access) memberLeave(op *fsmpb.MemberLeave) *fsmpb.Result {
	return x.remove(x.caller.Name, op.GetRemoved())
}

// remove marks a member as removed, so that it never gets the keyring again. Raft is told after this is committed. The
// leader has checked before that the cluster survives the removal. The log refuses to remove the last voter, and refuses the
// second of two removals that were checked at the same time. A member that was lost in a recovery can be removed, too, and
// then needs a token to join.
func (x *access) remove(id string, removed uint64) *fsmpb.Result {
	x.detail = id
	m := x.st.Member(id)
	if m == nil || m.GetRemoved() && !m.GetLost() {
		return because(notFound(), fsmpb.Reason_REASON_NO_MEMBER)
	}
	if left, before := x.st.Without(id); before != removed || len(left) == 0 {
		return because(conflict(), fsmpb.Reason_REASON_MEMBERS_CHANGED)
	}
	m = proto.Clone(m).(*fsmpb.Member)
	if !m.GetRemoved() {
		m.Removed, m.RemovedRow = true, x.st.Size
	}
	m.Lost = false
	x.st.setMember(m)
	x.forgetHolder(id)
	x.st.dropMark(id)
	return granted()
}

// Without returns raft's voters that are left once a member is removed, and how
// many members were removed before.
func (st *State) Without(id string) (left []*fsmpb.Server, removed uint64) {
	gone := map[string]bool{id: true}
	for _, m := range st.Members.GetMembers() {
		if m.GetRemoved() {
			gone[m.GetId()] = true
			removed++
		}
	}
	for _, srv := range st.Configuration.GetServers() {
		if srv.GetVoter() && !gone[srv.GetId()] {
			left = append(left, srv)
		}
	}
	return left, removed
}

// memberAnnounce records where a member is. Of two copies of its disk that move at the same time, it refuses the second.
func (x *access) memberAnnounce(op *fsmpb.MemberAnnounce) *fsmpb.Result {
	x.detail = x.caller.Name
	m := proto.Clone(x.st.Member(x.caller.Name)).(*fsmpb.Member)
	if op.GetFollows() != m.GetMovedAt() || op.GetMovedAt() > 0 && !bytes.Equal(op.GetAuditKey(), m.GetAuditKey()) {
		return conflict()
	}
	m.Address, m.MovedAt = op.GetAddress(), op.GetMovedAt()
	x.st.setMember(m)
	return granted()
}

// WasMember reports whether a node was a member when the audit had that many
// rows.
func WasMember(m *fsmpb.Member, size uint64) bool {
	return m.GetJoinedRow() < size && (!m.GetRemoved() || m.GetRemovedRow() >= size)
}

// IsMember reports whether a node was admitted, and not removed since.
func (st *State) IsMember(id string) bool {
	m := st.Member(id)
	return m != nil && !m.GetRemoved()
}

// InRaft reports whether raft's committed configuration has a node. It has a removed member until the leader takes it out.
func (st *State) InRaft(id string) bool {
	return slices.ContainsFunc(st.Configuration.GetServers(), func(srv *fsmpb.Server) bool { return srv.GetId() == id })
}

// HasDisk reports whether a node is a member, and last joined with the disk that has this audit key.
func (st *State) HasDisk(id string, auditKey []byte) bool {
	return st.IsMember(id) && bytes.Equal(st.Member(id).GetAuditKey(), auditKey)
}

func validateAnnounce(a *fsmpb.Access, _ string) error {
	return require(validAddress(a.GetMemberAnnounce().GetAddress()), "address")
}

func validatePromote(a *fsmpb.Access, _ string) error {
	return validNodeID(a.GetMemberPromote().GetNodeId())
}

func validateRemove(a *fsmpb.Access, _ string) error {
	return validNodeID(a.GetMemberRemove().GetNodeId())
}

func validateTransfer(a *fsmpb.Access, _ string) error {
	if id := a.GetMemberTransfer().GetNodeId(); id != "" {
		return validNodeID(id)
	}
	return nil
}
