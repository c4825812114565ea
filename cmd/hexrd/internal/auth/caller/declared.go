package caller

import (
	"context"
	"fmt"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
	"github.com/hexrdev/hexrd/internal/dev"
)

// choice is who a program runs as, if it was started without --as.
type choice struct {
	ids      string // as --as takes them
	why      string
	declared bool // by the program's source
}

// programAgent chooses between the agent that a program declares and the directory's.
func (w workplace) programAgent(ctx context.Context, cfg Config, p Program, projects dev.Projects) (c choice, err error) {
	declared, imported, incomplete := sourcecode.DeclaredAgent(p.Command)
	if incomplete != nil {
		cfg.say("the search for @hexr_agent is incomplete: %s. If a role is missing, name all roles with --as", hexrv1.Printable(incomplete.Error()))
	}
	if declared == "" {
		c.ids, c.why, err = w.defaultAgent(ctx, projects)
		if project, found := projects.Of(c.ids); found && !p.Only {
			for _, role := range project.Roles {
				c.ids += "," + project.Agent + "/" + role
			}
		}
		return c, err
	}
	// A script may import a module and never call its roles. That must not cost it the directory's secrets.
	if _, own := projects.Of(AgentOf(declared)); imported && !own {
		if c.ids, c.why, err = w.defaultAgent(ctx, projects.Explicit()); err != nil {
			return c, err
		}
		if inUse, err := w.hasSecrets(ctx, c.ids); err != nil || inUse && c.ids != AgentOf(declared) {
			c.why += ". For the roles in the modules that it imports, use --as " + declared
			return c, err
		}
	}
	return choice{ids: declared, why: "as declared by @hexr_agent", declared: true}, w.checkDeclared(declared)
}

// checkDeclared refuses the identities that a program declares, if their agent belongs to another directory.
func (w workplace) checkDeclared(ids string) error {
	owner, claimed := w.projects.Explicit().Of(AgentOf(ids))
	if _, own := w.nearest().Of(owner.Agent); claimed && !own {
		return exit.Usagef("the program declares the agent %s, which belongs to %s. To give it that project's secrets, run `hexrd project link %[1]s` or add --as %[3]s",
			owner.Agent, hexrv1.Printable(owner.Dir), hexrv1.Printable(ids))
	}
	return nil
}

// adopt makes the working directory the project of a declared agent if neither has one, and returns that new project.
// Otherwise it tells the user if commands such as `hexrd put` would not reach the agent.
func (w workplace) adopt(ctx context.Context, cfg Config, ids string) (added *dev.Project, _ error) {
	agent, here := AgentOf(ids), w.nearest()
	if _, own := here.Of(agent); own || w.dir == "" {
		return nil, nil
	}
	usual, _, err := w.defaultAgent(ctx, here)
	if err != nil {
		return nil, err
	}
	if len(here) > 0 {
		if usual != agent {
			cfg.say("commands such as `hexrd put` need --agent %s to reach this program's secrets", agent)
			cfg.sayMismatch(ids, usual)
		}
		return nil, nil
	}
	switch inUse, err := w.hasSecrets(ctx, usual); {
	case err != nil:
		return nil, err
	case inUse && usual != agent:
		cfg.sayMismatch(ids, usual)
		return nil, nil
	}
	err = dev.UpdateProjects(ctx, DevDir(), func(latest dev.Projects) (dev.Projects, error) {
		if len(latest.Nearest(w.dir)) > 0 { // another run came first
			return latest, nil
		}
		if other, found := latest.Of(agent); found {
			cfg.say("the project of %s is %s. To use commands such as `hexrd put` here too, run `hexrd project link %[1]s`", agent, hexrv1.Printable(other.Dir))
			return latest, nil
		}
		added = &dev.Project{Dir: w.dir, Agent: agent, Implicit: true}
		cfg.say("remembering %s for this directory", agent)
		return latest.With(*added), nil
	})
	return added, err
}

// sayMismatch prints the decorators that would give the declared roles to the directory's agent.
func (cfg Config) sayMismatch(declared, agent string) {
	tenant, name, _ := strings.Cut(agent, "/")
	var decorators []string
	for id := range strings.SplitSeq(declared, ",") {
		arguments := fmt.Sprintf("name=%q, tenant=%q", name, tenant)
		if role, named := strings.CutPrefix(id, AgentOf(id)+"/"); named {
			arguments += fmt.Sprintf(", role=%q", role)
		}
		decorators = append(decorators, "\n    @hexr_agent("+arguments+")")
	}
	cfg.say("the program declares %s, so it gets none of the secrets of this directory's agent, %s. To use those, declare:%s",
		AgentOf(declared), agent, strings.Join(decorators, ""))
}
