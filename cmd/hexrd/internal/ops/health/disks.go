package health

import (
	"fmt"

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

// diskProblems names the disks that are short of space. Without m, only the disk of the node that answered is known.
func diskProblems(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) (found []string) {
	if m == nil && s.GetDiskMissingBytes() > 0 {
		return []string{diskProblem(s.GetNode(), s)}
	}
	for _, n := range m.GetMembers() {
		if n.Answered() && DiskState(n) != "ok" {
			found = append(found, diskProblem(n.GetId(), n))
		}
	}
	return found
}

func diskProblem(node string, d Disk) string {
	const mib = 1 << 20
	problem := "the disk of " + node + " is filling up (" + DiskState(d) + "): free some space"
	if missing := d.GetDiskMissingBytes(); missing > 0 {
		problem += fmt.Sprintf(". It needs %d MiB more to receive a snapshot, or %s may be unable to catch up", (missing+mib-1)/mib, node)
	}
	return problem
}
