package health

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// slowDisks names the nodes that report a slow disk. Without m, only the disk of the node that answered is known.
func slowDisks(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) (found []string) {
	add := func(node string, write *durationpb.Duration) {
		if write != nil {
			took := write.AsDuration().Round(10 * time.Millisecond)
			found = append(found, fmt.Sprintf("the disk of %s is slow, and a recent write took %s: check whether it is throttled or failing", node, took))
		}
	}
	if m == nil {
		add(s.GetNode(), s.GetSlowWrite())
	}
	for _, n := range m.GetMembers() {
		add(n.GetId(), n.GetSlowWrite())
	}
	return found
}
