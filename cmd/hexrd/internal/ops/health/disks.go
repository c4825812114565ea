package health

import (
	"fmt"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Disk is what a status or a member says about a node's disk.
type Disk interface {
	GetDisk() string
	GetDiskMissingBytes() uint64
}

// DiskState is the state to show. A disk without room for a snapshot is not ok, whatever share of it is free.
func DiskState(d Disk) string {
	if d.GetDisk() == "ok" && d.GetDiskMissingBytes() > 0 {
		return "warning"
	}
	return d.GetDisk()
}

// diskRemedy leaves out destroying secrets: they take little space, and snapshots keep it.
const diskRemedy = "to make room, grow the disks or delete unrelated files. Or remove old audit rows: run `hexrd audit archive --to PLACE` as an auditor, " +
	"and `hexrd settings set audit_keep 7d` (or more days, if they fit) as an operator. Both work on full disks"

// diskRefusals lists what the leader refuses in which states of the disks, the worst first.
var diskRefusals = []struct {
	states []string
	calls  string
}{
	{[]string{"critical"}, "reads, puts and backups"},
	{[]string{"critical", "very low", "low"}, "puts and new rotations"},
}

// diskProblems says what is refused, which disks are short of space, and what helps. Without m, only the disk of the node that
// answered is known.
func diskProblems(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) (found []string) {
	refused := diskRefusal(s, m)
	if refused != "" {
		found = append(found, refused)
	}
	if isShort := refused != "" || s.GetDiskMissingBytes() > 0; m == nil && isShort {
		found = append(found, diskProblem(s.GetNode(), s))
	}
	for _, n := range m.GetMembers() {
		if n.Answered() && DiskState(n) != "ok" {
			found = append(found, diskProblem(n.GetId(), n))
		}
	}
	if len(found) == 0 {
		return nil
	}
	return append(found, diskRemedy)
}

// diskRefusal says which calls fail for lack of space, or returns "".
func diskRefusal(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) string {
	for _, r := range diskRefusals {
		switch {
		case m == nil && slices.Contains(r.states, s.GetDisk()):
			return r.calls + " are refused (DISK_LOW), unless most voters have more disk space than " + s.GetNode()
		case m != nil && clusterIsIn(r.states, m):
			return r.calls + " are refused (DISK_LOW) until the disks have more space"
		}
	}
	return ""
}

// clusterIsIn reports whether the disks of at least half of the voters are in one of the states.
func clusterIsIn(states []string, m *hexrv1.MembersResponse) bool {
	var voters uint32
	for _, n := range m.GetMembers() {
		if n.GetSuffrage() != "voter" || !slices.Contains(states, n.GetDisk()) {
			continue
		}
		if voters++; 2*voters >= m.GetVoters() {
			return true
		}
	}
	return false
}

func diskProblem(node string, d Disk) string {
	const mib = 1 << 20
	problem := "the disk of " + node + " is short of space (" + DiskState(d) + ")"
	if missing := d.GetDiskMissingBytes(); missing > 0 {
		problem += fmt.Sprintf(". It needs %d MiB more to receive a snapshot, or %s may be unable to catch up", (missing+mib-1)/mib, node)
	}
	return problem
}
