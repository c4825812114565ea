package health

import (
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const damageRunbook = `follow "A node is damaged" in docs/disaster-recovery.md`

// integrity is what a status or a member says about a node's files.
type integrity interface {
	GetDamagedFiles() []string
	GetSnapshotsFailing() bool
}

// damageProblems names the nodes that are damaged or take no snapshots. Without m, only the node that answered is known.
func damageProblems(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) (found []string) {
	if m == nil {
		return damageOf(s.GetNode(), s)
	}
	for _, n := range m.GetMembers() {
		found = append(found, damageOf(n.GetId(), n)...)
	}
	return found
}

func damageOf(node string, i integrity) (found []string) {
	if files := i.GetDamagedFiles(); len(files) > 0 {
		found = append(found, node+" is damaged ("+strings.Join(files, ", ")+"), so it may keep destroyed values, and exits if a log entry "+
			"needs a damaged row: before you change any other node, "+damageRunbook)
	}
	if i.GetSnapshotsFailing() {
		found = append(found, "the snapshots of "+node+" keep failing, so its raft log keeps growing: read its log, and unless its disk is just full, "+damageRunbook)
	}
	return found
}

// RisksWithout returns what an operator must know before a voter is removed or replaced: the quorum then depends on the others.
func RisksWithout(voter string, m *hexrv1.MembersResponse) (found []string) {
	votes := false
	for _, n := range m.GetMembers() {
		switch {
		case n.GetSuffrage() != "voter":
		case n.GetId() == voter:
			votes = true
		case len(n.GetDamagedFiles()) > 0:
			found = append(found, n.GetId()+" is damaged, and if it exits while "+voter+" is missing, the cluster may lose its quorum: "+damageRunbook)
		case n.GetSnapshotsFailing():
			found = append(found, "the snapshots of "+n.GetId()+" keep failing, and if it exits while "+voter+" is missing, the cluster may lose its quorum: read its log")
		}
	}
	if !votes {
		return nil
	}
	return found
}
