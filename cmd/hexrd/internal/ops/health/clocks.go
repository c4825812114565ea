package health

import (
	"fmt"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// wrongClocks names the members whose clocks are wrong.
func wrongClocks(m *hexrv1.MembersResponse) (found []string) {
	for _, n := range m.GetMembers() {
		if n.GetClockSkew() == nil {
			continue
		}
		skew, direction, effect := n.GetClockSkew().AsDuration(), "ahead of", "serve as the leader"
		if skew < 0 {
			direction = "behind"
		}
		if n.GetSuffrage() != "voter" {
			effect = "become a voter"
		}
		found = append(found, fmt.Sprintf("the clock of %s is %s %s the voters' median, so it cannot %s: check NTP on every node",
			n.GetId(), skew.Abs().Round(time.Second), direction, effect))
	}
	return found
}
