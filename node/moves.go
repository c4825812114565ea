package node

import (
	"bytes"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// loggedMove is a member's move that was in the log when this node started.
type loggedMove struct {
	index uint64
	*fsmpb.MemberAnnounce
}

// MovedAt returns the latest move that this node knows of the disk with an audit key (see fsmpb.Member); 0: none.
//
// After a crash the store is behind the log, and stays so until there is a leader. That election must already exclude the disk's
// earlier copies. So a move in the log counts until the store has passed its index, and shows whether it was committed.
func (n *Node) MovedAt(auditKey []byte) (movedAt int64) {
	st := n.store.State()
	for _, m := range st.Members.GetMembers() {
		if bytes.Equal(m.GetAuditKey(), auditKey) {
			movedAt = m.GetMovedAt()
		}
	}
	for _, m := range n.logMoves {
		if m.index > st.Index && bytes.Equal(m.GetAuditKey(), auditKey) && m.GetFollows() == movedAt {
			movedAt = m.GetMovedAt()
		}
	}
	return movedAt
}
