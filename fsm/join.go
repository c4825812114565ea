package fsm

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	maxMembers  = 64   // at a time
	maxAdmitted = 4096 // ever: removed and replaced ones stay known
)

// join admits the calling node. A repeated join with the same token, key and address is granted again. A node that reuses the ID of a
// current or removed member needs a token made with --replace. If the cluster allows joins without tokens, a member whose disk is lost
// can be replaced without one.
func (x *access) join(op *fsmpb.Join) *fsmpb.Result {
	x.detail = x.caller.Name
	m := x.st.Member(x.caller.Name)
	if x.st.HasDisk(x.caller.Name, op.GetAuditKey()) && m.GetAddress() == op.GetAddress() &&
		bytes.Equal(m.GetTokenHash(), op.GetTokenHash()) {
		return granted()
	}
	token := x.validToken(op.GetTokenHash(), x.caller.Name)
	mayReplace := x.mayReplace(m, op, token)
	noToken := fsmpb.Reason_REASON_TOKEN_INVALID
	if len(op.GetTokenHash()) == 0 {
		noToken = fsmpb.Reason_REASON_TOKEN_NEEDED
	}
	switch {
	case m != nil && !mayReplace && m.GetRemoved():
		return because(denied(), noToken)
	case m != nil && !mayReplace:
		return because(conflict(), fsmpb.Reason_REASON_MEMBER_EXISTS)
	case x.st.isFull(x.caller.Name):
		return because(overQuota(), fsmpb.Reason_REASON_TOO_MANY_MEMBERS)
	case token == nil && !x.st.Settings.GetJoinWithoutToken():
		return because(denied(), noToken)
	}
	if token != nil {
		x.useToken(token)
	}
	if m != nil {
		x.replace(m)
		x.detail += " replace"
	}
	x.st.setMember(&fsmpb.Member{
		Id: x.caller.Name, Address: op.GetAddress(), AuditKey: op.GetAuditKey(), TokenHash: op.GetTokenHash(), JoinedRow: x.st.Size,
	})
	return granted()
}

// mayReplace reports whether a join may take a member's place. The leader must have checked that the quorum does without that very
// disk, unless the member was removed and raft no longer counts it. Without a token, a removed member comes back only if the cluster
// was recovered without it.
func (x *access) mayReplace(m *fsmpb.Member, op *fsmpb.Join, token *fsmpb.Token) bool {
	checked := len(op.GetReplaces()) > 0 && bytes.Equal(op.GetReplaces(), m.GetAuditKey())
	if !checked && (!m.GetRemoved() || x.st.InRaft(m.GetId())) {
		return false
	}
	return token.GetReplace() || !x.st.NeedsReplaceToken(m.GetId())
}

// NeedsReplaceToken reports whether an empty disk can join under this ID only with a token made with --replace.
func (st *State) NeedsReplaceToken(id string) bool {
	m := st.Member(id)
	return m != nil && (!st.Settings.GetJoinWithoutToken() || m.GetRemoved() && !m.GetLost())
}

// replace forgets what the lost disk of a member held. Its audit key stays known: it signed
// checkpoints.
func (x *access) replace(m *fsmpb.Member) {
	m = proto.Clone(m).(*fsmpb.Member)
	if !m.GetRemoved() {
		m.Removed, m.RemovedRow = true, x.st.Size
		x.forgetHolder(m.GetId())
		x.st.dropMark(m.GetId())
	}
	x.st.Members = &fsmpb.Members{Members: x.st.Members.GetMembers(), Replaced: append(slices.Clone(x.st.Members.GetReplaced()), m)}
}

// isFull reports whether a limit on members keeps this node from joining, with or without a token.
func (st *State) isFull(id string) bool {
	others := 0
	for _, m := range st.Members.GetMembers() {
		if !m.GetRemoved() && m.GetId() != id {
			others++
		}
	}
	return others >= maxMembers || len(st.EveryJoin()) >= maxAdmitted
}

// keyRelease records that a member receives the keyring, or one key. allowed has already checked the membership. The audit key must
// match too, because the machine of a replaced disk still has a valid SVID and must get nothing.
func (x *access) keyRelease(op *fsmpb.KeyRelease) *fsmpb.Result {
	x.detail = x.caller.Name
	if !bytes.Equal(op.GetAuditKey(), x.st.Member(x.caller.Name).GetAuditKey()) {
		return denied()
	}
	if op.GetKind() != fsmpb.Key_KIND_UNSPECIFIED {
		x.detail += " " + keyName(op.GetKind(), op.GetKeyId())
		if k := x.st.key(op.GetKind(), op.GetKeyId()); k == nil || len(k.GetFingerprint()) == 0 {
			return notFound()
		}
	}
	return granted()
}

func validateJoin(a *fsmpb.Access, _ string) error {
	op := a.GetJoin()
	return require(validMember(a.GetNode(), op.GetAddress(), op.GetAuditKey()) && oneOf(len(op.GetTokenHash()), 0, digestSize), "member")
}

func validateKeyRelease(a *fsmpb.Access, _ string) error {
	op := a.GetKeyRelease()
	if op.GetKind() == fsmpb.Key_KIND_UNSPECIFIED && op.GetKeyId() == 0 { // the whole keyring
		return nil
	}
	return validKey(op.GetKind(), op.GetKeyId())
}
