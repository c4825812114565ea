package program

import (
	"maps"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/egress"
)

// Nested describes a run inside a sandbox. It is zero for any other run.
type Nested struct {
	Proxy    string // the URL of the sandbox's front, which is the only way out
	OneRole  bool   // the caller's other identities are not the program's
	Borrowed bool   // the caller stands in for another role of its agent
}

// withholdOwn removes the secrets that a borrowed identity must not pass on.
func (n Nested) withholdOwn(all map[string]*hexrv1.SecretInfo) {
	maps.DeleteFunc(all, func(_ string, s *hexrv1.SecretInfo) bool { return n.Borrowed && !strings.HasSuffix(s.GetScope(), "/*") })
}

// advise gives the report of a failed request the remedy that works in a sandbox.
func (n Nested) advise(line string) string {
	if n.Proxy == "" {
		return line
	}
	return strings.Replace(line, egress.RefusedAdvice, "that proxy is the sandbox's, so the user can run `hexrd project allow --reach HOST[:PORT]` outside", 1)
}

// intercepted returns the services whose requests the front reads. In a sandbox they include those that --only withholds, since the
// sandbox's front would add their keys.
func (f *front) intercepted() []string {
	if f.cfg.Nested.Proxy != "" {
		return boundServices(f.hidden)
	}
	return boundServices(f.roles.brokered())
}
