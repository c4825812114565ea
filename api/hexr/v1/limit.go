package hexrv1

import (
	"cmp"
	"fmt"
	"strings"
)

// Text describes a limit for people. A nil limit is "no limit".
func (l *Limit) Text() string {
	var parts []string
	if l.GetRequests() != 0 {
		parts = append(parts, fmt.Sprintf("%d/%s for each agent", l.GetRequests(), l.GetPer()))
	}
	if l.GetReadOnly() {
		parts = append(parts, "read-only")
	}
	return cmp.Or(strings.Join(parts, ", "), "no limit")
}
