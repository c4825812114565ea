package sandbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// Occupant is who runs in a sandbox.
type Occupant struct {
	DevDir  string
	Agents  []hexrv1.ID
	Default string // the project's default TENANT/AGENT, if it has one
}

// Scripts holds the identities that the user has confirmed, by a script's absolute path.
type Scripts map[string][]string

// history is what a project's sandboxes remember. It is stored beside the private home, which no program can leave.
type history struct {
	HomeOwner string  `json:"home_owner"` // the agent that has the project's first private home
	Scripts   Scripts `json:"scripts"`
}

// stateDir holds the private homes of all projects, and their records.
func stateDir() string { return localstate.Sandboxes.Path("") }

// Admit chooses the occupant's private home, if confirm agrees. confirm may change the scripts, and learns whether this is the
// project's first sandbox. Call Admit once, before anything uses the home.
func (p *Plan) Admit(ctx context.Context, who Occupant, confirm func(_ Scripts, first bool) error) error {
	var agents []string
	for _, id := range who.Agents {
		agents = append(agents, id.Tenant+"/"+id.Agent)
	}
	slices.Sort(agents)
	owner, home := strings.Join(agents, ","), p.mountAt(p.Home)
	h, err := durable.UpdateJSON(ctx, home.Source+".json", func(h *history) error {
		first := h.Scripts == nil
		if first {
			*h = history{cmp.Or(who.Default, owner), Scripts{}}
		}
		return confirm(h.Scripts, first)
	})
	if err != nil {
		return err
	}
	if p.Occupant = who; owner != h.HomeOwner {
		home.Source += fmt.Sprintf("-%s-%.8x", filepath.Base(owner), sha256.Sum256([]byte(owner)))
		p.mount(home)
	}
	return os.MkdirAll(home.Source, 0o700)
}
