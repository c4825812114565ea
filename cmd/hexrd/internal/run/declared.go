package run

import (
	"context"
	"fmt"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
	"github.com/hexrdev/hexrd/internal/dev"
)

// choice is who a program runs as.
type choice struct {
	ids      string // as --as takes them
	why      string
	declared bool // by the program's source
}

// chooseAgent chooses between the agent that a program declares and the directory's.
func (r *run) chooseAgent(ctx context.Context, projects dev.Projects) (c choice, err error) {
	declared, imported, incomplete := sourcecode.DeclaredAgent(r.Command)
	if incomplete != nil {
		r.Caller.Say("the search for @hexr_agent is incomplete: %s. If a role is missing, name all roles with --as", hexrv1.Printable(incomplete.Error()))
	}
	if declared == "" {
		c.ids, c.why, err = r.place.DefaultAgent(ctx, projects)
		if project, found := projects.Of(c.ids); found && len(r.Only) == 0 {
			for _, role := range project.Roles {
				c.ids += "," + project.Agent + "/" + role
			}
		}
		return c, err
	}
	// A script may import a module and never call its roles. That must not cost it the directory's secrets.
	if _, own := projects.Of(caller.AgentOf(declared)); imported && !own {
		if c.ids, c.why, err = r.place.DefaultAgent(ctx, projects.Explicit()); err != nil {
			return c, err
		}
		if inUse, err := r.place.HasSecrets(ctx, c.ids); err != nil || inUse && c.ids != caller.AgentOf(declared) {
			c.why += ". For the roles in the modules that it imports, use --as " + declared
			return c, err
		}
	}
	return choice{ids: declared, why: "as declared by @hexr_agent", declared: true}, r.checkDeclared(declared)
}

// checkDeclared refuses the identities that a program declares, if their agent belongs to another directory.
func (r *run) checkDeclared(ids string) error {
	owner, claimed := r.place.Projects.Owner(caller.AgentOf(ids))
	if _, own := r.place.Nearest().Of(owner.Agent); claimed && !own {
		return exit.Usagef("the program declares the agent %s, which belongs to %s. To give it that project's secrets, run `hexrd project link %[1]s` or add --as %[3]s",
			owner.Agent, hexrv1.Printable(owner.Dir), hexrv1.Printable(ids))
	}
	return nil
}

// adopt makes the working directory the project of a declared agent if neither has one, and returns that new project.
// Otherwise it tells the user if commands such as `hexrd put` would not reach the agent.
func (r *run) adopt(ctx context.Context) (added *dev.Project, _ error) {
	agent, here := caller.AgentOf(r.ids), r.place.Nearest()
	if _, own := here.Of(agent); own || r.place.Dir == "" {
		return nil, nil
	}
	usual, _, err := r.place.DefaultAgent(ctx, here)
	if err != nil {
		return nil, err
	}
	if len(here) > 0 {
		if usual != agent {
			r.Caller.Say("commands such as `hexrd put` need --agent %s to reach this program's secrets", agent)
			r.sayMismatch(usual)
		}
		return nil, nil
	}
	switch inUse, err := r.place.HasSecrets(ctx, usual); {
	case err != nil:
		return nil, err
	case inUse && usual != agent:
		r.sayMismatch(usual)
		return nil, nil
	}
	err = dev.UpdateProjects(ctx, caller.DevDir(), func(latest dev.Projects) (dev.Projects, error) {
		if len(latest.Nearest(r.place.Dir)) > 0 { // another run came first
			return latest, nil
		}
		if other, found := latest.Of(agent); found {
			r.Caller.Say("the project of %s is %s. To use commands such as `hexrd put` here too, run `hexrd project link %[1]s`", agent, hexrv1.Printable(other.Dir))
			return latest, nil
		}
		added = &dev.Project{Dir: r.place.Dir, Agent: agent, Implicit: true}
		r.Caller.Say("remembering %s for this directory", agent)
		return latest.With(*added), nil
	})
	return added, err
}

// sayMismatch prints the decorators that would give the declared roles to the directory's agent.
func (r *run) sayMismatch(agent string) {
	tenant, name, _ := strings.Cut(agent, "/")
	var decorators []string
	for id := range strings.SplitSeq(r.ids, ",") {
		arguments := fmt.Sprintf("name=%q, tenant=%q", name, tenant)
		if role, named := strings.CutPrefix(id, caller.AgentOf(id)+"/"); named {
			arguments += fmt.Sprintf(", role=%q", role)
		}
		decorators = append(decorators, "\n    @hexr_agent("+arguments+")")
	}
	r.Caller.Say("the program declares %s, so it gets none of the secrets of this directory's agent, %s. To use those, declare:%s",
		caller.AgentOf(r.ids), agent, strings.Join(decorators, ""))
}
