package health

import (
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// backlogs names the nodes that report a backlog, in one warning. Without m, only the node that answered is known.
func backlogs(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) []string {
	var nodes []string
	if m == nil && s.GetBacklog() {
		nodes = append(nodes, s.GetNode())
	}
	for _, n := range m.GetMembers() {
		if n.GetBacklog() {
			nodes = append(nodes, n.GetId())
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	slices.Sort(nodes)
	return []string{"a backlog on " + strings.Join(nodes, ", ") + " made calls wait or fail in the last minute: " +
		"if the nodes are short of CPU, add some or reduce the load"}
}
